/**
 * The record that the `--once` command of a deploy may have run partly. The deploy stores it before the command can begin, and removes
 * it when the command's result is known. Otherwise it stays, however the deploy ends, until the operator has decided.
 */
import { sh } from '@systole/kernel';
import { hasEnded, procedureOfRun } from './turn.ts';
import type { Cib } from '../model/cib.ts';
import type { Resource } from '../model/resources.ts';
import { unconditionalValues } from '../options/read.ts';

/** Its value is the node that runs the command, and the run ID of the deploy. */
export const unfinishedOnceMetaName = 'systole-unfinished-once';

export const unfinishedOnceOf = ({ meta }: Resource): string | undefined =>
  unconditionalValues(meta).get(unfinishedOnceMetaName) || undefined;

export interface InterruptedOnce {
  readonly service: string;
  readonly node: string;
}

/** The records whose deploy has ended. */
export const interruptedOnceIn = ({ configuration, status }: Cib): readonly InterruptedOnce[] =>
  configuration.resources.flatMap((top) => {
    const [node, runId = ''] = unfinishedOnceOf(top)?.split(' ') ?? [];
    if (node === undefined) return [];
    const procedure = procedureOfRun(status, runId);
    return procedure === undefined || hasEnded(procedure) ? { service: top.id, node } : [];
  });

export const describeInterruptedOnce = ({ service, node }: InterruptedOnce): string =>
  `the --once command of a deploy of ${service} was interrupted on ${node}, and may have run partly. ` +
  `Check what it has done (${sh`systole service logs ${service}`}), and deploy again with --once-checked. Omit --once if it is complete`;
