/**
 * Operations on stonith-class resources, which have no process of their own: "started" means that this node monitors
 * the device. Start and recurring monitors test the device through the fencer. A probe never touches it, because the
 * device is shared by all nodes.
 */
import type { AgentResult } from '@systole/kernel';
import { executionStatus, exitCode } from '@systole/ra';
import type { Execute } from './contract.ts';

/** Returns the result of an operation that does not need the fencer, or undefined if it does. */
export function resultWithoutAsking({ operation, intervalMs }: Execute, isStarted: boolean): AgentResult | undefined {
  const done = (code: number): AgentResult => ({ status: executionStatus.done, exitCode: code });
  if (operation === 'stop') return done(exitCode.ok);
  if (operation === 'monitor' && intervalMs === 0) return done(isStarted ? exitCode.ok : exitCode.notRunning);
  if (operation === 'start' || operation === 'monitor') return undefined;
  return { status: executionStatus.unsupported, exitCode: exitCode.unimplemented };
}

/** Converts the fencer's answer to an operation result. */
export const resultOfAnswer = (isOk: boolean, reason: string): AgentResult =>
  isOk
    ? { status: executionStatus.done, exitCode: exitCode.ok }
    : { status: executionStatus.error, exitCode: exitCode.generic, exitReason: reason };
