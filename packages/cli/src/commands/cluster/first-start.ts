/** Starts a new node for the first time, and removes every trace of it if that fails. */
import { existsSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { SystoleError } from '@systole/kernel';
import { hasEarlierState } from '../../host/state-directory.ts';
import { type Context, DEFAULT_CONFIG } from '../../shell/context.ts';
import { expectedFailure, UsageError } from '../../shell/failure.ts';
import { interrupt, onInterrupt } from '../../shell/interrupt.ts';
import { controlDaemon } from './daemon-service.ts';
import type { Token } from './join-token.ts';
import {
  checkMachine,
  DIRECTORY,
  networkNotes,
  type NodeValues,
  watchdogDeviceOf,
  writeNodeFiles,
} from './node-files.ts';
import { preflight } from './preflight.ts';
import { checkArmed, checkDisarmable, resetWarning } from './watchdog-setup.ts';

const stateDirectory = '/var/lib/systole';
const directories = [DIRECTORY, stateDirectory, '/run/systole'];

/** Like Ctrl-C, a lost SSH session and `timeout` roll the set-up back. */
const otherInterrupts = ['SIGHUP', 'SIGTERM'] as const;

const entriesOf = (directory: string): readonly string[] =>
  existsSync(directory) ? readdirSync(directory).map((name) => join(directory, name)) : [];

/** Finds the mistakes that do not depend on the cluster. */
export function checkStartable(context: Context, values: NodeValues): void {
  if (values.dir !== undefined || context.options.config !== undefined)
    throw new UsageError(`--dir and --config cannot be used here, because the daemon's unit reads ${DEFAULT_CONFIG}`);
  checkMachine(values);
  if (context.options.isDryRun) return;
  if (process.getuid?.() !== 0) throw new SystoleError('permission', 'only root can set up a node; use sudo');
  if (!existsSync('/run/systemd/system'))
    throw new SystoleError(
      'refused',
      'systemd is not running, so the daemon cannot be started; set up the node without starting it, with systole cluster init or a token from systole cluster token',
    );
  if (hasEarlierState(stateDirectory))
    throw new SystoleError(
      'refused',
      `${stateDirectory} contains the state of an earlier cluster; move it aside: mv ${stateDirectory} ${stateDirectory}.old`,
    );
}

/** Writes the node's files, starts the daemon now and at boot, and runs `finish`. Any failure undoes all of that. */
export async function startNewNode<Result>(
  context: Context,
  token: Token,
  values: NodeValues,
  finish: () => Promise<Result>,
): Promise<Result> {
  const { watchdogS } = token;
  const before = new Set(
    directories.flatMap((directory) => [...(existsSync(directory) ? [directory] : []), ...entriesOf(directory)]),
  );
  let mayBeEnabled = false;
  // Ctrl-C ends a wait with an error. Between the waits, it must not end the program before the rollback.
  const interruption = new AbortController();
  const stopListening = onInterrupt(() => interruption.abort(new SystoleError('failed', 'interrupted')));
  for (const signal of otherInterrupts) process.on(signal, interrupt);
  try {
    await writeNodeFiles(context, token, values);
    if (watchdogS !== undefined) checkDisarmable(watchdogDeviceOf(values));
    const notes = [...preflight(true), ...(await networkNotes(token, values, false))];
    for (const note of notes) context.remark(`note: ${note}`);
    mayBeEnabled = true;
    await controlDaemon('enable');
    if (watchdogS !== undefined) context.remark(resetWarning(watchdogS));
    await controlDaemon('start', DEFAULT_CONFIG, 'Full log: journalctl -u systoled');
    const report = await context.client.status();
    if (watchdogS !== undefined) checkArmed(report, watchdogS);
    interruption.signal.throwIfAborted();
    return await finish();
  } catch (error) {
    if (mayBeEnabled) for (const action of ['stop', 'disable'] as const) await controlDaemon(action);
    for (const path of directories.flatMap((directory) => entriesOf(directory).concat(directory)))
      if (!before.has(path)) rmSync(path, { recursive: true, force: true });
    if (!mayBeEnabled) throw error;
    const message = `${expectedFailure(error).message}\nThe set-up of this machine was rolled back. Fix the cause, and repeat the command.`;
    throw new SystoleError('failed', message, { cause: error });
  } finally {
    stopListening();
    for (const signal of otherInterrupts) process.off(signal, interrupt);
  }
}
