/**
 * Measures what a large request would cost the daemon, by processing it against a copy of the CIB. Only its cost and whether it is
 * well-formed are reported: the daemon decides everything else, with the caller's permissions.
 */
import process from 'node:process';
import { admitAttributes, admitChange } from '@systole/admission/admit-change';
import {
  type AttributesRequest,
  type ChangeRequest,
  checkRequest,
  parseRequest,
  type ProcedureRequest,
  type ReplaceRequest,
  type RequestKind,
  type ResiliencePreviewRequest,
} from '@systole/api';
import { applyChange, type Change, type Cib, diff } from '@systole/cib';
import { checkCib } from '@systole/cib/schema';
import { offlineContext } from '@systole/compat/call/offline-cib';
import { readCall, runAgentCommand } from '@systole/compat/run';
import { messageBytesCeiling } from '@systole/messaging';
import { beginProcedure } from '@systole/services/steps/turn';

export interface Trial {
  /** `tool` is the command line of one of Pacemaker's tools. */
  readonly kind: RequestKind | 'tool';
  readonly bytes: Uint8Array;
  readonly self: string;
  /** Unix time in milliseconds. */
  readonly now: number;
  readonly timeZone: string;
}

export interface TrialResult {
  readonly cpuMs: number;
  /** Why the body is malformed. */
  readonly problem?: string;
}

function tryChange(cib: Cib, change: Change | undefined, { now }: Trial): void {
  const after = change && applyChange(cib, change);
  if (after?.ok === true) admitChange(cib, after.value, { now, messageBytesMax: messageBytesCeiling });
}

/** The work that follows parsing, for the requests where it grows with their size. */
const work: Readonly<Partial<Record<RequestKind, (body: never, cib: Cib, trial: Trial) => unknown>>> = {
  change: ({ change }: ChangeRequest, cib, trial) => tryChange(cib, change, trial),
  resiliencePreview: ({ change }: ResiliencePreviewRequest, cib, trial) => tryChange(cib, change, trial),
  replace: ({ configuration }: ReplaceRequest, cib, trial) =>
    tryChange(cib, diff(cib, { ...cib, configuration }), trial),
  attributes: (body: AttributesRequest, cib) => admitAttributes(cib, body, messageBytesCeiling),
  procedure: ({ runId, kind, node, command, input }: ProcedureRequest, cib, { self, now }) =>
    beginProcedure(cib, { kind, node, command, input }, { runId, user: 'root', holder: self }, { now }),
};

async function tryTool(trial: Trial, cib: Cib): Promise<void> {
  const call = readCall(trial.bytes);
  if (!call.ok) return;
  const skipped = { ok: false, code: 'refused', message: 'this is a trial' } as const;
  await runAgentCommand(call.value, {
    ...offlineContext({ ...trial, wall: trial.now, plan: () => Promise.resolve(skipped) }),
    cib,
    isQuorate: true,
    request: (request) => {
      if (request.type === 'change') tryChange(cib, request.change, trial);
      return Promise.resolve(skipped);
    },
  });
}

export async function runTrial(trial: Trial, cib: Cib): Promise<TrialResult> {
  const { kind, bytes } = trial;
  // Compiling the schemas is not part of the cost.
  checkCib(cib);
  if (kind !== 'tool') checkRequest(kind, undefined);
  const begin = process.threadCpuUsage();
  const cpuMs = (): number => {
    const { user, system } = process.threadCpuUsage(begin);
    return (user + system) / 1000;
  };
  const body = kind === 'tool' ? undefined : parseRequest<never>(kind, bytes);
  if (body?.ok === false) return { cpuMs: cpuMs(), problem: body.error };
  // If the work throws, the daemon gets the same exception at the same cost, and reports it.
  await Promise.allSettled([
    kind === 'tool' ? tryTool(trial, cib) : Promise.try(() => work[kind]?.(body?.value as never, cib, trial)),
  ]);
  return { cpuMs: cpuMs() };
}
