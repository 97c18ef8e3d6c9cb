"""Tries a client of OpenAPI Generator: smoke.py <url of a gateway> <token>."""

import json
import sys
from base64 import urlsafe_b64encode

import holdfast_sdk
from holdfast_sdk.exceptions import ApiException
from holdfast_sdk.models import IncrementKeyRequest

url, token = sys.argv[1:]
configuration = holdfast_sdk.Configuration(host=url, access_token=token)
with holdfast_sdk.ApiClient(configuration) as client:
    api = holdfast_sdk.KeysApi(client)
    keys = ["python/100%", "python/a b", "python/a/b", "python/ü?#"]
    for key in keys:
        written = api.put_key("default", key, body=b"\x00\xff")
        assert written.revision > 2**31, written
        assert api.get_key("default", key) == b"\x00\xff"
    dots = urlsafe_b64encode(b"python/..").decode().rstrip("=")
    api.put_key("default", dots, key_encoding="base64url", body=b"")
    counted = api.increment_key("default", "python/hits", increment_key_request=IncrementKeyRequest(delta=2**40))
    assert counted.value == 2**40, counted
    page = holdfast_sdk.ScansApi(client).list_keys("default", prefix="python/", keys_only=True)
    assert [row.key for row in page.rows] == sorted([*keys, "python/..", "python/hits"]), page
    tag = api.get_key_with_http_info("default", keys[0]).headers["ETag"]
    api.put_key("default", keys[0], if_match=tag, body=b"1")
    try:
        api.put_key("default", keys[0], if_match=tag, body=b"2")
    except ApiException as error:
        problem = json.loads(error.body)
        assert (error.status, problem["code"]) == (412, "HF_PRECONDITION_FAILED"), error
        assert problem["revision"] > 0
    else:
        raise AssertionError("a condition that does not hold was accepted")
