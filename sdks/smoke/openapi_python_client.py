"""Tries a client of openapi-python-client: openapi_python_client.py <url of a gateway> <token>."""

import sys
from base64 import urlsafe_b64encode
from io import BytesIO

from holdfast_client import AuthenticatedClient
from holdfast_client.api.keys import get_key, put_key
from holdfast_client.api.scans import list_keys
from holdfast_client.api.transactions import execute_transaction
from holdfast_client.models import ExecuteTransactionBody, GetStep, PutKeyKeyEncoding, PutStep
from holdfast_client.types import File

url, token = sys.argv[1:]


def value(content: bytes) -> File:
    return File(payload=BytesIO(content))


with AuthenticatedClient(base_url=url, token=token) as client:
    keys = ["opc/100%", "opc/a b", "opc/a/b", "opc/ü?#"]
    for key in keys:
        written = put_key.sync_detailed("default", key, client=client, body=value(b"\x00\xff"))
        assert written.status_code == 200, written
        assert get_key.sync_detailed("default", key, client=client).content == b"\x00\xff"
    dots = urlsafe_b64encode(b"opc/..").decode().rstrip("=")
    encoding = PutKeyKeyEncoding.BASE64URL
    put_key.sync_detailed("default", dots, client=client, body=value(b""), key_encoding=encoding)
    page = list_keys.sync("default", client=client, prefix="opc/", keys_only=True)
    assert [row.key for row in page.rows] == sorted([*keys, "opc/.."]), page
    tag = get_key.sync_detailed("default", keys[0], client=client).headers["ETag"]
    assert put_key.sync_detailed("default", keys[0], client=client, body=value(b"1"), if_match=tag).status_code == 200
    refused = put_key.sync_detailed("default", keys[0], client=client, body=value(b"2"), if_match=tag)
    assert refused.status_code == 412 and refused.parsed.code == "HF_PRECONDITION_FAILED", refused
    steps = [PutStep(op="put", key="opc-step", value={"n": 1}), GetStep(op="get", key="opc-step")]
    done = execute_transaction.sync(client=client, body=ExecuteTransactionBody(then=steps))
    assert done.succeeded and done.results[1].value == {"n": 1}, done
