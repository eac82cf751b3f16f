"""Starts the command in its arguments with the protocol's official client, and prints its tools.

Then it calls the tool that each line of standard input names, and prints the result on one line.
"""

import asyncio
import json
import os
import sys

from mcp import Client, StdioServerParameters


async def main() -> None:
    server = StdioServerParameters(command=sys.argv[1], args=sys.argv[2:], env=dict(os.environ))
    async with Client(server) as client:
        tools = await client.list_tools()
        print(tools.model_dump_json(by_alias=True, exclude_none=True), flush=True)
        while line := await asyncio.to_thread(sys.stdin.readline):
            name, arguments = json.loads(line)
            result = await client.call_tool(name, arguments)
            print(result.model_dump_json(by_alias=True, exclude_none=True), flush=True)


asyncio.run(main())
