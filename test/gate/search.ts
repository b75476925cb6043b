/** `node search.ts CHECKOUT order|overdue PART...`, or `… record PART [COMMIT]` with the commit on which it has passed. `.ci/search` calls it. */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import process from 'node:process';
import { releasedEngine } from '../support/released-engine.ts';
import { writeByPart } from './results.ts';
import { byWait, overdueSince, readSearchResults, searchFile, withAttempt } from './search-results.ts';

const [checkout = '.', mode, ...words] = process.argv.slice(2);
const results = readSearchResults(checkout);

if (mode === 'order') console.log(byWait(results, words).join(' '));
else if (mode === 'record') {
  const [name = '', commit] = words;
  writeByPart(join(checkout, searchFile), withAttempt(results, name, new Date().toISOString(), commit));
} else {
  const seconds = execFileSync('git', ['log', '-1', '--format=%ct', releasedEngine], { encoding: 'utf8' });
  const overdue = overdueSince(results, words, new Date(1000 * Number(seconds)).toISOString());
  for (const name of overdue) console.log(`${name.padEnd(48)}${results[name]?.passedAt ?? 'no pass is recorded'}`);
  console.log(`${overdue.length} of ${words.length} parts have not passed since the previous release.`);
  process.exitCode = overdue.length === 0 ? 0 : 1;
}
