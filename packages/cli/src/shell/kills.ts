/** Fails a command that has completed, but has killed a program on the way. */
import { killedHeadline } from '@systole/diagnostics/outcome/killed-programs';
import { withUnmet } from '@systole/diagnostics/outcome/verdict';
import { SystoleError } from '@systole/kernel';

/** @throws SystoleError `failed` with `result`, which is what the command would have printed, unless `killed` is empty. */
export function needNoKills(killed: readonly string[], result: string): void {
  if (killed.length === 0) return;
  throw new SystoleError('failed', `${withUnmet(killedHeadline, killed)}\n${result}`, { details: { unmet: killed } });
}
