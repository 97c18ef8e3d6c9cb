"""Derives the modules of `_generated` from docs/openapi.json (ADR 0166). `generate.py` writes them."""

import json
import re
import subprocess
import sys
from pathlib import Path
from typing import Any

Schema = dict[str, Any]

DOCUMENT = json.loads((Path(__file__).parents[2] / "docs" / "openapi.json").read_text())
OPERATIONS = {each["operationId"]: each for path in DOCUMENT["paths"].values() for each in path.values()}

# Each class has the members of a request or a response: the id of an operation, and a path into its body.
# A name after `-` is left out, because the client handles that member itself.
OPTIONS = {
    "FeedDefinition": "putFeed",
    "FeedRestart": "restartFeed",
    "KeyspaceDefinition": "updateKeyspace -replication",
    "MessageOptions": "enqueueMessages.messages -body",
    "Rate": "takeRateLimit",
    "ScheduleDefinition": "putQueueSchedule",
    "WebhookDefinition": "setWebhook -url",
    "WebhookRotation": "rotateWebhookSecret",
}
RESULTS = {
    "Enqueued": "enqueueMessages.messages",
    "Feed": "getFeed",
    "Migration": "listMigrations.migrations",
    "OperationRecord": "getOperation",
    "QueueStats": "getQueue",
    "Repaired": "repairKeyspace",
    "Replaced": "replaceMessage",
    "Replica": "getKeyspaceReplicas.replicas",
    "RewrappedSecrets": "rewrapSecrets",
    "VerifiedIndex": "verifyIndex",
    "KeyspaceInfo": "getKeyspace",
    "ApiKeyMembers": "getApiKey -grants",
    "CredentialMembers": "revokeDynamoDbCredential",
    "IndexMembers": "getIndex -global -rows -ranges -ranges_ready",
    "RateLimitMembers": "takeRateLimit",
    "ScheduleMembers": "getQueueSchedule -skipped",
    "SchemaMembers": "getSchema -violations",
    "WebhookMembers": "getWebhook",
}
TYPES = {"string": "str", "integer": "int", "boolean": "bool", "object": "dict"}


def resolve(schema: Schema) -> Schema:
    named: dict[str, Schema] = DOCUMENT["components"]["schemas"]
    return named[schema["$ref"].split("/")[-1]] if "$ref" in schema else schema


def find_schema(operation_id: str, *, of_request: bool = False) -> Schema:
    operation = OPERATIONS[operation_id]
    message = operation["requestBody"] if of_request else next(iter(operation["responses"].values()))
    return resolve(message.get("content", {}).get("application/json", {}).get("schema", {}))


def flatten(member: Schema) -> Schema:
    """Makes nested objects dictionaries, and leaves limits and defaults to the gateway."""
    member = resolve(member)
    flat: Schema = {
        key: member[key] for key in ("type", "enum", "const", "format", "description") if key in member
    }
    if "items" in member:
        flat["items"] = flatten(member["items"])
    if "anyOf" in member:
        flat["anyOf"] = [flatten(variant) for variant in member["anyOf"]]
    return flat


def select(selector: str, *, of_request: bool) -> Schema:
    path, *omitted = selector.split(" -")
    operation_id, *lists = path.split(".")
    schema = find_schema(operation_id, of_request=of_request)
    for name in lists:
        schema = resolve(schema["properties"][name]["items"])
    members = {name: flatten(each) for name, each in schema["properties"].items() if name not in omitted}
    required = [name for name in schema.get("required", []) if name in members]
    for name, member in members.items():
        if name not in required and "type" in member:
            member["type"] = [member["type"], "null"]
            if "enum" in member:
                member["enum"] = [*member["enum"], None]
    return {"type": "object", "properties": members, "required": required}


def to_classes(selectors: dict[str, str], *options: str, of_request: bool) -> str:
    schemas = {name: select(selector, of_request=of_request) for name, selector in selectors.items()}
    command = [
        *(sys.executable, "-m", "datamodel_code_generator", "--input-file-type=openapi"),
        *("--target-python-version=3.15", "--enum-field-as-literal=all", "--use-field-description"),
        *("--disable-future-imports", "--disable-timestamp", "--formatters=builtin", *options),
    ]
    document = json.dumps({"openapi": DOCUMENT["openapi"], "components": {"schemas": schemas}})
    return subprocess.run(command, input=document, stdout=subprocess.PIPE, text=True, check=True).stdout


def to_shape(schema: Schema) -> str:
    """The members of a response, in the notation of `_shapes.py`."""
    schema = resolve(schema)
    if "items" in schema:
        return f"[{to_shape(schema['items'])}]"
    if "properties" not in schema:
        return TYPES.get(str(schema.get("type")), "object")
    members = (
        f'"{name}{"" if name in schema.get("required", []) else "?"}": {to_shape(member)}'
        for name, member in schema["properties"].items()
    )
    return f"{{{', '.join(members)}}}"


def generate_modules(client_source: str) -> dict[str, str]:
    """Returns the text of each module. `responses.py` has the shapes that `client_source` mentions."""
    ids = {re.sub("(?=[A-Z])", "_", name).upper(): name for name in OPERATIONS}
    used = sorted(set(re.findall(r"\bresponses\.([A-Z_]+)\b", client_source)))
    shapes = [f"{name}: Shape = {to_shape(find_schema(ids[name]))}" for name in used]
    dataclasses = ("--output-model-type=dataclasses.dataclass", "--frozen-dataclasses", "--keyword-only")
    return {
        "__init__.py": "",
        "options.py": to_classes(OPTIONS, "--output-model-type=typing.TypedDict", of_request=True),
        "results.py": to_classes(RESULTS, *dataclasses, "--output-datetime-class=datetime", of_request=False),
        "responses.py": "\n".join(["from .._shapes import Shape", *shapes]),
    }
