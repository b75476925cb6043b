/**
 * The background process of `ocf:systole:check`. It takes the agent's parameters from its environment.
 *
 *   watcher.ts PUBLISH…     runs the check, writes each new result to the file $SYSTOLE_CHECK_STATE, and runs PUBLISH
 *   watcher.ts --validate   only validates the parameters
 *   watcher.ts --once       runs the check once, and prints the result as JSON
 *
 * The file's path contains the name of the check. As an argument, it would be found by a check such as `ps | grep NAME`.
 */
import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { killPrograms, runProgram } from '../../checks/program.ts';
import { Condition } from './condition.ts';
import { readSettings, type Settings } from './settings.ts';
import { checkSubject } from './subjects.ts';

const publishTimeoutMs = 10_000;
const publishRetryMs = 1000;

function settingsOrExit(): Settings {
  try {
    return readSettings(process.env);
  } catch (error) {
    process.stderr.write(`${error instanceof Error ? error.message : String(error)}\n`);
    process.exit(1);
  }
}

const statePath = process.env['SYSTOLE_CHECK_STATE'] ?? '';
const publishCommand = process.argv.slice(2);
const settings = settingsOrExit();
if (publishCommand[0] === '--validate') process.exit(0);
if (publishCommand[0] === '--once') {
  writeFileSync(1, JSON.stringify(await checkSubject(settings)));
  process.exit(0);
}
// Likewise, `pgrep node` must not find this process.
process.title = 'systole-watcher';

process.on('SIGTERM', () => {
  killPrograms();
  process.exit(0);
});

let written = existsSync(statePath) ? readFileSync(statePath, 'utf8').trim() : '';
let published = '';
let isPublishing = false;

/** Retries until the daemon has the latest result. Checks continue in the meantime. */
async function publish(): Promise<void> {
  if (isPublishing) return;
  isPublishing = true;
  while (published !== written) {
    const line = written;
    const { code } = await runProgram(publishCommand, publishTimeoutMs);
    // The command reads the file itself, so it may have published a later result than `line`.
    published = code === 0 && line === written ? line : '';
    // The agent's monitor reports a failure that persists.
    if (code !== 0) await sleep(publishRetryMs);
  }
  isPublishing = false;
}

const condition = new Condition(settings, written);
for (;;) {
  const startedAt = performance.now();
  const line = condition.report(await checkSubject(settings), performance.now());
  if (line !== written) {
    writeFileSync(`${statePath}.new`, `${line}\n`);
    renameSync(`${statePath}.new`, statePath);
    written = line;
  }
  void publish();
  await sleep(Math.max(1, startedAt + settings.everyMs - performance.now()));
}
