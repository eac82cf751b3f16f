"""The Python client of Winnow."""
