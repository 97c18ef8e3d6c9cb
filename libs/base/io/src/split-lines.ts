/**
 * The lines of a stream without line ends. Leaving the loop ends the stream.
 *
 * @param charsMax a longer line is truncated, but stays longer than this
 */
export async function* splitLines(
  input: AsyncIterable<string>,
  charsMax = Number.POSITIVE_INFINITY,
): AsyncGenerator<string> {
  let rest = '';
  for await (const chunk of input) {
    const parts = chunk.split('\n');
    // One more character can be the CR of the line end.
    parts[0] = rest.length > charsMax + 1 ? rest : rest + (parts[0] ?? '');
    rest = parts.pop() ?? '';
    for (const line of parts) yield line.endsWith('\r') ? line.slice(0, -1) : line;
  }
  if (rest !== '') yield rest;
}
