/** The rule that both kinds of file share: an omission removes nothing without `--prune`, or a confirmation of the plan. */
import { refused } from '@systole/procedures/run';

/** `--force` accepts the risks of other steps, so it does not imply a removal. @throws SystoleError `refused` */
export function needPrune(removed: readonly string[], mayRemove: boolean, toKeep: string): void {
  if (removed.length === 0 || mayRemove) return;
  throw refused(
    `the file omits ${removed.join(', ')}; nothing was changed. To stop and remove what it omits, use --prune, which keeps the data. ${toKeep}`,
    { removed },
  );
}
