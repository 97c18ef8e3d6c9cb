import io

from holdfast_kv._terminal import escape_terminal


class _Terminal(io.BytesIO):
    def isatty(self) -> bool:
        return True


def test_only_a_terminal_gets_escapes() -> None:
    for buffer, expected in ((_Terminal(), "é\\u001b[2J\\u202e\n"), (io.BytesIO(), "é\x1b[2J\u202e\n")):
        original = io.TextIOWrapper(buffer, "utf-8")
        stream = escape_terminal(original)
        print("é\x1b[2J\u202e", file=stream, flush=True)
        assert buffer.getvalue().decode() == expected
