/**
 * Runs a helper program's work on a file (`CIB_file`, `crm_simulate -x`, `crm_verify -x`, `crm_diff`) in the caller's own process.
 * It needs no daemon, and no file can stall one. Input and output are those of the daemon's route for the same commands.
 */
import { readFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { buffer } from 'node:stream/consumers';
import { offlineContext } from '@systole/compat/call/offline-cib';
import { exitCodes, failure } from '@systole/compat/call/command-context';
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
  agents: localAgents(join(import.meta.dirname, '..', '..')),
});
const output = call.ok ? await runAgentCommand(call.value, context) : failure(exitCodes.usage, call.error);
process.stdout.write(encodeOutput(output));
