/**
 * Appends numbered lines to a file, flushing each before the next, and prints each number with the time of its flush. A
 * later reader can then tell whether a write was lost.
 *
 *     node steady-writer.ts FILE
 */
import { openSync, writeSync } from 'node:fs';
import process from 'node:process';

const everyMs = 50;
const [path = ''] = process.argv.slice(2);
const file = openSync(path, 'as');
let count = 0;
setInterval(() => {
  count += 1;
  writeSync(file, `${count}\n`);
  process.stdout.write(`${count} ${Date.now()}\n`);
}, everyMs);
