import { Readable } from 'node:stream';
import { describe, expect, it } from 'vitest';
import { chooseColumns, type CsvOptions, readCsvRecords } from './csv-documents.ts';

describe.each([1, 1000])('CSV in chunks of %i bytes', (size) => {
  async function read(file: string | Buffer, options: CsvOptions = {}): Promise<string> {
    const bytes = Buffer.from(file);
    const chunks = Array.from({ length: Math.ceil(bytes.length / size) }, (_, i) =>
      bytes.subarray(i * size, (i + 1) * size),
    );
    const columns = await chooseColumns(Readable.from(chunks), options);
    const parts: string[] = [];
    for await (const record of readCsvRecords(Readable.from(chunks), columns, options))
      parts.push('reason' in record ? `!${record.line}` : record.text);
    return parts.join(' ');
  }

  it.each<[string, string | Buffer, string, CsvOptions?]>([
    ['no bytes', '', ''],
    ['semicolons', '\ufeffa;b\r\n1;x,y\r\n', '{"a":1,"b":"x,y"}'],
    ['tabs and a quote', 'a\tb\n1\t5" disk', '{"a":1,"b":"5\\" disk"}'],
    ['a comma in a name', 'a|b, c\n1|2', '{"a":1,"b, c":2}'],
    ['one column', '"a;b"\nx;y', '{"a;b":"x;y"}'],
    ['a line with the delimiter', 'sep=:\r\na:b\r\n1:2\r\n3', '{"a":1,"b":2} !4'],
    ['a given delimiter', 'a;b\n1;2', '{"a;b":"1;2"}', { delimiter: ',' }],
    ['UTF-16', Buffer.from('\ufeffa\tb\r\né\t😀', 'utf16le'), '{"a":"é","b":"😀"}'],
    ['a code page', Buffer.from('a\n\xe9\x80', 'latin1'), '{"a":"é€"}', { encoding: 'windows-1252' }],
    ['empty rows and columns', 'a;;\n1;;\n;;\n2;;x', '{"a":1} !4', { key: ['a'] }],
    ['decimal commas', 'a;b\n1.234,50;1\n-1,234;2', '{"a":1234.50,"b":1} {"a":-1.234,"b":2}'],
    ['lists beside decimal points', 'a\tb\n3,10\t19.99', '{"a":"3,10","b":19.99}'],
    ['a comma in a key', 'a;b\n1,10;1,10', '{"a":"1,10","b":1.10}', { key: ['a'] }],
    ['semicolons and no clear separator', 'a;b\n1.200;1', '{"a":"1.200","b":1}'],
    [
      'a clear point in the same column',
      'a;b\n1.200;1.200\n0.5;1',
      '{"a":1.200,"b":"1.200"} {"a":0.5,"b":"1"}',
    ],
    ['commas and grouping points', 'a,b\n1.200,1.234.567', '{"a":"1.200","b":"1.234.567"}'],
    ['one column and three decimals', 'a\n1.200\n950', '{"a":"1.200"} {"a":"950"}'],
    ['one column and a clear point', 'a\n1.200\n0.5', '{"a":1.200} {"a":0.5}'],
    ['commas and three decimals', 'a,b\n1.200,x', '{"a":1.200,"b":"x"}'],
    ['commas and a quoted decimal comma', 'a,b\n1.200,"19,99"', '{"a":"1.200","b":"19,99"}'],
    ['an amount with a comma', 'a\tb\n1.200\t19,99 €', '{"a":"1.200","b":"19,99 €"}'],
    [
      'an ambiguous cell that must be a number',
      'a;b\n12.000;0,5\n950;1',
      '!2 {"a":950,"b":1}',
      { types: new Map([['a', 'number']]) },
    ],
    ['both separators', 'a;b\n1.234;1\n19,99;1\n5.5;1', '!2 !3 !4', { types: new Map([['a', 'number']]) }],
    ['ambiguous numbers', 'a;b;c\n0,5;1.234;1,234', '{"a":0.5,"b":"1.234","c":"1,234"}'],
    ['a given decimal comma', 'a,b,c\n"1,234",1.234,1.5', '{"a":1.234,"b":1234,"c":"1.5"}', { decimal: ',' }],
    ['a given decimal point', 'a;b\n1,5;1.234', '{"a":"1,5","b":1.234}', { decimal: '.' }],
  ])('is read with %s', async (...[, file, expected, options]) => {
    expect(await read(file, options)).toBe(expected);
  });

  it.each<[string | Buffer, string, CsvOptions]>([
    ['a;b,c\n1;2,3', '--delimiter', {}],
    [Buffer.from('a\né', 'latin1'), '--encoding windows-1252', {}],
    [Buffer.from('a\n1', 'utf16le'), '--encoding utf-16le', {}],
    ['a', 'one character', { delimiter: '' }],
    ['a', 'is unknown', { encoding: 'ansi' }],
  ])('is refused in case %#', async (file, message, options) => {
    await expect(read(file, options)).rejects.toThrow(message);
  });
});
