"""A help desk in which no agent ever has more than five open tickets, however many processes serve it.

`server.ts` is the same service in TypeScript.

    pip install ./sdks/python
    export HOLDFAST_URL=http://127.0.0.1:7700 HOLDFAST_TOKEN=$(cat .holdfast/data/development-key)
    python examples/tickets/server.py
    curl -X PUT 'http://127.0.0.1:8080/tickets/printer?agent=ada'
    curl -X POST http://127.0.0.1:8080/tickets/printer/close
"""

import os
import re
from collections.abc import Callable
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qs, unquote, urlsplit

from holdfast_kv import Client, HoldfastError, Transaction

OPEN_TICKETS_MAX = 5

db = Client(os.environ["HOLDFAST_URL"], token=os.environ["HOLDFAST_TOKEN"])
db.keyspaces.create("tickets")
db.execute("CREATE INDEX IF NOT EXISTS by_agent ON tickets (agent, status)")
tickets = db.keyspace("tickets")


class AgentIsBusy(Exception):
    pass


def assign(ticket: str, agent: str) -> int:
    """Opens a ticket, or gives it to another agent."""

    def run(tx: Transaction) -> None:
        tx.set(tickets, ticket, {"agent": agent, "status": "open"})
        # The count includes that write. If another ticket of the agent is opened before the commit, the
        # function runs again.
        count = "SELECT COUNT(*) AS open FROM tickets WHERE agent = $1 AND status = 'open'"
        if tx.query(count, [agent]).all()[0]["open"] > OPEN_TICKETS_MAX:
            raise AgentIsBusy

    try:
        db.transaction(run)
    except AgentIsBusy:
        return 409
    return 204


def close(ticket: str) -> int:
    result = db.execute("UPDATE tickets SET status = 'closed' WHERE _key = $1", [ticket])
    return 204 if result.changed else 404


class Handler(BaseHTTPRequestHandler):
    def do_PUT(self) -> None:
        agents = parse_qs(urlsplit(self.path).query).get("agent")
        self.serve(r"/tickets/([^/]+)", lambda ticket: assign(ticket, agents[0]) if agents else 400)

    def do_POST(self) -> None:
        self.serve(r"/tickets/([^/]+)/close", close)

    def serve(self, route: str, handle: Callable[[str], int]) -> None:
        match = re.fullmatch(route, urlsplit(self.path).path)
        try:
            status = 404 if match is None else handle(unquote(match[1]))
        except HoldfastError as error:
            self.log_error("%s", error)
            status = 500
        self.send_response(status)
        self.end_headers()


class Server(ThreadingHTTPServer):
    request_queue_size = 128


server = Server(("127.0.0.1", int(os.environ.get("PORT", "8080"))), Handler)
print(f"http://127.0.0.1:{server.server_port}", flush=True)
server.serve_forever()
