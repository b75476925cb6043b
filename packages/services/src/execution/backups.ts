/** Waits until a service whose backups were turned on has written to their location. */
import { SystoleError } from '@systole/kernel';
import { call } from '@systole/procedures/host';
import { backupTargets, latestReport, sourceOf } from '../backups/targets.ts';
import type { Execution } from './host.ts';
import { observe } from './observe.ts';

const timeoutMs = 90_000;
const pollMs = 500;

/** @throws SystoleError if the upload fails. The option stays, and the node keeps trying. */
export function* awaitFirstUpload(name: string): Execution {
  for (const began = (yield* observe()).now; ; yield* call('sleep', pollMs)) {
    const { cib, now } = yield* observe();
    const target = backupTargets(cib.configuration).find(({ service }) => service === name);
    if (target === undefined) return;
    const [node, report] = [sourceOf(cib, target), latestReport(cib, target)];
    if (node === undefined) return yield* call('remark', `note: the backups begin when ${name} is running`);
    if (report?.problem !== undefined)
      throw new SystoleError(
        'failed',
        `${node} cannot upload the backups of ${name}: ${report.problem}\nThe definition of ${name} was stored, and the node keeps trying.`,
      );
    if (report !== undefined)
      return yield* call(
        'remark',
        `note: ${node} can write to ${target.location}; "systole status" shows when ${name} can be restored`,
      );
    if (now - began > timeoutMs)
      throw new SystoleError('timedOut', `${node} has not uploaded anything for ${name} yet; see "systole status"`);
  }
}
