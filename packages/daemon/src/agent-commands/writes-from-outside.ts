/**
 * What agents may write from a node that is no member: attributes, clean-ups, and the note among the cluster's options in which a
 * database says whom to follow. More would make root on one such node root on every member, since whoever configures resources
 * decides what is run there.
 */
import { applyChange, type Cib } from '@systole/cib';
import type { NodeRequest } from '../node/index.ts';

/** How the agents of Redis, MySQL and MariaDB end the name of that note. */
const replicationNote = '_REPL_INFO';

export function mayWriteFromOutside(request: NodeRequest, cib: Cib): boolean {
  if (request.type !== 'change') return request.type === 'setAttributes' || request.type === 'cleanUp';
  const keepsOptions = (): boolean => {
    const after = applyChange(cib, request.change);
    return after.ok && optionsProper(after.value) === optionsProper(cib);
  };
  return request.change.edits.every((edit) => {
    const [part, section, ...more] = edit.path;
    if (part !== 'configuration') return false;
    if (section === 'options') return keepsOptions();
    const isNewRemote = edit.type === 'insert' && (edit.value as { readonly type?: string }).type === 'remote';
    return section === 'nodes' && (more.length > 0 || isNewRemote);
  });
}

/** The cluster's options without such notes, as text to compare. */
const optionsProper = ({ configuration }: Cib): string =>
  JSON.stringify(
    configuration.options
      .map((set) => ({
        ...set,
        pairs: set.pairs.filter(({ name = '', idRef }) => idRef !== undefined || !name.endsWith(replicationNote)),
      }))
      .filter(({ pairs, idRef }) => pairs.length > 0 || idRef !== undefined),
  );
