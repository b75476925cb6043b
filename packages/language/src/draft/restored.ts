/** The configuration that `history restore` goes back to. Like a file, an earlier configuration removes no protection by omitting it. */
import type { Configuration } from '@systole/cib';
import { fromConfiguration, toConfiguration } from '../model/items.ts';
import { withProtections } from './protections.ts';
import { refuseLostStorage } from './storage-ties.ts';

/** @throws LanguageProblem `refused` if a resource would lose its storage. */
export function protectedRestore(
  live: Configuration,
  earlier: Configuration,
  epoch: number,
): { readonly configuration: Configuration; readonly kept: readonly string[] } {
  const before = fromConfiguration(live);
  const { items, kept } = withProtections(before, fromConfiguration(earlier));
  refuseLostStorage(before, items, `configuration ${epoch}`);
  return { configuration: kept.length === 0 ? earlier : toConfiguration(items, earlier), kept };
}
