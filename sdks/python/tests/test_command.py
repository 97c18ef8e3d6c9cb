"""`python -m holdfast_kv migrate`."""

import json
import os
import secrets
import subprocess
import sys
from pathlib import Path

from support import PATIENCE_MS

import holdfast_kv
from holdfast_kv import Client


def test_applies_a_directory_and_resolves_a_doubt(tmp_path: Path) -> None:
    name = f"test_{secrets.token_hex(6)}"
    url, token = os.environ["GATEWAY_URL"], os.environ["TOKEN"]
    source = str(Path(holdfast_kv.__file__).parents[1])

    def migrate(*words: str, status: int = 0) -> str:
        options = ["--deadline-ms", str(PATIENCE_MS)]
        ended = subprocess.run(
            [sys.executable, "-m", "holdfast_kv", "migrate", *words, *options],
            cwd=tmp_path,
            env={
                "HOLDFAST_URL": url,
                "HOLDFAST_TOKEN": token,
                "PYTHONPATH": source,
                "PYTHONDONTWRITEBYTECODE": "1",
            },
            capture_output=True,
            text=True,
            check=False,
        )
        assert ended.returncode == status, ended.stderr
        return ended.stderr if status else ended.stdout

    assert "the migrations cannot be read" in migrate(status=1)
    (tmp_path / "migrations" / "json").mkdir(parents=True)
    for file, text in {
        "1_create.sql": f"\ufeffCREATE KEYSPACE {name}; ALTER KEYSPACE {name} SET SCHEMA FROM 'json/a.json'",
        "2_fill.sql": f"INSERT INTO {name} (_key, n) VALUES ('a', 'one\r\ntwo')",
        "3_clear.sql": "-- holdfast:on-request\n-- holdfast:todo choose the rows",
        "records-keyspace.txt": f"{name}_records\r\n",
        "json/a.json": '{"required": ["n"]}',
    }.items():
        (tmp_path / "migrations" / file).write_bytes(text.encode())
    applied = "1_create.sql applied\n2_fill.sql applied, 1 row changed\n"
    assert migrate() == f"{applied}3_clear.sql waits for --on-request\n"
    assert "3_clear.sql:2: complete the migration" in migrate("--on-request", status=1)

    with Client(url, token=token, deadline_ms=PATIENCE_MS) as db:
        assert [item.value for item in db.keyspace(name).scan()] == [{"n": "one\r\ntwo"}]
        assert len(db.migrations.list(keyspace=f"{name}_records")) == 2
        db.keyspaces.delete(name)
        db.keyspaces.create(name)
    assert "in doubt: 1_create.sql, 2_fill.sql" in migrate("migrations", status=1)
    assert [one["state"] for one in json.loads(migrate("--dry-run", "--json"))] == [
        "in_doubt",
        "in_doubt",
        "pending",
    ]
    assert "pending, on request, has a gap" in migrate("resolve", "--pending", "1-2")
    assert migrate("apply", "--to", "2", "--wait", "30s").startswith(applied)
    assert "expected numbers" in migrate("resolve", "--applied", "2-1", status=2)
