"""These tests need a cluster, which tests/framework/python-scenarios.ts starts and controls."""

import os
from collections.abc import Iterator

import pytest
from support import Proxy


@pytest.fixture
def anyio_backend() -> str:
    return "asyncio"


@pytest.fixture
def proxy() -> Iterator[Proxy]:
    proxy = Proxy(os.environ["GATEWAY_URL"])
    yield proxy
    proxy.close()
