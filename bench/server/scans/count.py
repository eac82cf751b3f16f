"""`count.py DuckDB|ClickHouse QUERY` is a peer as peers.ts describes. Without a query, it prints the version."""

import sys
import time

if sys.argv[1] == "DuckDB":
    import duckdb

    connection = duckdb.connect(config={"threads": 1})

    def run(query):
        return connection.execute(query).fetchone()[0]
else:
    from chdb.session import Session

    session = Session()
    # With its cache of counts, ClickHouse could answer without reading the file.
    session.query("SET max_threads = 1, input_format_parallel_parsing = 0, use_cache_for_count_from_files = 0")

    def run(query):
        return str(session.query(query, "TSV")).strip()


if len(sys.argv) == 2:
    print(run("SELECT version()").lstrip("v"))
else:
    for _ in sys.stdin:
        before = time.process_time_ns()
        matches = run(sys.argv[2])
        print(matches, time.process_time_ns() - before, flush=True)
