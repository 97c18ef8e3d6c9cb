/** What `help` prints at the prompt. */
export const PROMPT_HELP = `A statement ends with ";", and can have several lines. Examples:

  SELECT _key, name FROM users WHERE age >= 18 ORDER BY name LIMIT 10;
  SELECT city, COUNT(*) FROM users GROUP BY city;
  INSERT INTO users (_key, name, age) VALUES ('ada', 'Ada', 36);
  UPDATE users SET age = age + 1 WHERE _key = 'ada';
  DELETE FROM users WHERE _key = 'ada';
  CREATE UNIQUE INDEX by_email ON users (email);
  EXPLAIN SELECT * FROM users WHERE email = 'ada@example.com';

A keyspace takes the place of a table, and the fields of its JSON values that of columns.
The statements between "BEGIN;" and "COMMIT;" are sent together, as one transaction.
Strings have single quotes. docs/reference/sql.md describes the language.

  Tab        complete a keyword, a function or a keyspace; press it twice for a list
  Up, Down   go through the history
  Ctrl-C     discard the typed text, or interrupt the running statement
  help       show this text
  exit       end the prompt, as Ctrl-D does
`;
