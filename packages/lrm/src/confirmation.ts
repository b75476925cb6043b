/** Decides which monitor failures of a self-healing resource are checked a second time before they are reported. */
import type { AgentResult } from '@systole/kernel';
import { exitCode } from '@systole/ra';
import type { Execute, LrmOptions } from './contract.ts';
import { hasSucceeded } from './record.ts';
import { metaOf } from './request.ts';

/** A member knows the current configuration. A remote node knows only what it was sent with the operation. */
export const isSelfHealing = (options: LrmOptions, request: Execute): boolean =>
  options.isSelfHealing?.(request.resource) ?? metaOf(request, 'self_healing') === 'true';

const states = [exitCode.ok, exitCode.notRunning, exitCode.promoted];

/** Whether the check may have failed rather than the service. An agent that reports a definite state is believed. */
export const isAmbiguous = (result: AgentResult): boolean => !states.some((code) => hasSucceeded(result, code));
