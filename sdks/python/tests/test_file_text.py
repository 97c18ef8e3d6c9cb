from pathlib import Path

import pytest

from holdfast_kv import HoldfastError
from holdfast_kv._migration_files import read_files

TEXT = "SELECT 'é';\r\n"


@pytest.mark.parametrize("encoding", ["utf-8", "utf-16-le", "utf-16-be"])
def test_reads_a_file_with_a_byte_order_mark(tmp_path: Path, encoding: str) -> None:
    (tmp_path / "1.sql").write_bytes(f"\ufeff{TEXT}".encode(encoding))
    assert read_files(tmp_path) == [{"name": "1.sql", "text": TEXT}]


@pytest.mark.parametrize(
    ("data", "problem"),
    [(f"\n{TEXT}".encode("cp1252"), "line 2 is not valid UTF-8"), (b"S\0E\0", "line 1 has a zero byte")],
)
def test_names_the_file_and_the_line_of_another_encoding(tmp_path: Path, data: bytes, problem: str) -> None:
    (tmp_path / "1.sql").write_bytes(data)
    with pytest.raises(HoldfastError, match=rf"1\.sql: {problem}; save the file as UTF-8"):
        read_files(tmp_path)
