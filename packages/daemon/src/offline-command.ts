/**
 * Runs a tool in the caller's own process, for commands that work on a file (`CIB_file`, `crm_simulate -x`, `crm_diff`)
 * or run an agent (`crm_resource --force-start`). No daemon is needed, and no file can stall one. The request and the
 * response have the format of the daemon's route.
 */
import { readFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { buffer } from 'node:stream/consumers';
import { offlineContext } from '@systole/compat/call/offline-cib';
import { exitCodes, failure } from '@systole/compat/call/command-context';
import { planHere } from '@systole/compat/planning-jobs';
import { encodeOutput, readCall, runAgentCommand } from '@systole/compat/run';
import { fail, ok, type Result } from '@systole/kernel';
import { localAgents } from './local-agents.ts';

/** The helper script passes its own standard input on this descriptor, because ours carries the call. */
const callerInput = 3;

function readFile(path: string): Result<string, string> {
  try {
    return ok(readFileSync(path === '-' ? callerInput : path, 'utf8'));
  } catch (error) {
    return fail(`cannot read ${path}: ${(error as Error).message}`);
  }
}

const call = readCall(await buffer(process.stdin));
const context = offlineContext({
  self: process.env['SYSTOLE_NODE_NAME'] ?? hostname(),
  timeZone: Intl.DateTimeFormat().resolvedOptions().timeZone,
  wall: Date.now(),
  readFile,
  plan: planHere,
  aclUser: process.env['CIB_user'],
  agents: localAgents(join(import.meta.dirname, '..', '..')),
});
// Only for feature set 16.
const needsDaemon = call.ok && call.value.program === 'systole-copies';
const daemon = needsDaemon ? await (await import('./previous-daemon.ts')).previousDaemon() : {};
const output = call.ok
  ? await runAgentCommand(call.value, { ...context, ...daemon })
  : failure(exitCodes.usage, call.error);
process.stdout.write(encodeOutput(output));
