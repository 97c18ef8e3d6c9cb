import { Readable } from 'node:stream';
import { Prng, randomInteger, randomPick } from '@holdfast/io';
import { expect, it } from 'vitest';
import { parseCsv } from './parse-csv.ts';

async function parse(chunks: readonly string[]): Promise<readonly unknown[]> {
  const records = await Array.fromAsync(parseCsv(Readable.from(chunks), { delimiter: ',' }));
  return records.map(({ cells, line }) => ({ cells, line })).slice(1);
}

it('splits the lines before the first quote as the parser would, wherever the chunks end', async () => {
  const random = new Prng(1);
  const pick = (texts: readonly string[]): string => randomPick(random, texts);
  for (let round = 0; round < 300; round++) {
    const plain = Array.from({ length: 30 }, () => pick(['a', 'é', ' ', ',', ',', '\n', '\r\n', '\r'])).join(
      '',
    );
    const body = `x,y\n${plain}${pick(['', '\n', '\n"q\r\n,",1\nb,c', '\r""\r'])}`;
    const chunks = body.match(new RegExp(`.{1,${randomInteger(random, 1, 8)}}`, 'gs')) ?? [];
    expect(await parse(['a,b\n', ...chunks])).toEqual(await parse([`"a",b\n${body}`]));
  }
});

it('names the line of a quote that is not closed, after lines without quotes', async () => {
  await expect(parse(['a,b\n1,2\n\n', '3,4\n5,"6\n7,8\n'])).rejects.toThrow('line 5: a quote is not closed');
});
