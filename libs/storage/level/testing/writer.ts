/** Writes numbered keys into the database of its first argument, then ends in the way of the second. */
import { HoldfastLevel } from '../src/holdfast-level.ts';

const [location = '', count = '', end] = process.argv.slice(2);
const db = new HoldfastLevel(location);
await db.open();
for (let i = 0; i < Number(count); i++) await db.put(`key${i}`, 'value');
if (end === 'exit') process.exit(0);
if (end === 'exception') throw new Error('on purpose');
process.kill(process.pid, end);
