/** Turns a pair with the parameter `rep_mode` into a database that rejoins automatically. */
import { type Configuration, unconditionalValues } from '@systole/cib';
import { invariant } from '@systole/kernel';
import { readValue } from '@systole/language/model/values';
import { databaseKinds } from '../databases/kinds.ts';
import { serverOperations, withFencingPriority } from './database-resources.ts';
import { assign, edited, putPrimitive } from './draft-edits.ts';

/** It gets the operations and the policies of a new database. Its other parameters stay. */
export function withAutomaticRejoin(configuration: Configuration, clone: string, resource: string): Configuration {
  const { timeouts, policies } = databaseKinds.postgresql;
  const defaults = unconditionalValues(configuration.resourceDefaults);
  const converted = edited(configuration, (draft) => {
    const server = draft.need(resource);
    invariant(server.kind === 'primitive', 'the server is a primitive');
    const own = (['start', 'stop'] as const).map((name) => ({
      name,
      interval: '0s',
      timeout: `${timeouts[name]}s`,
      parameters: [],
      meta: [],
    }));
    putPrimitive(draft, { ...server.value, operations: { list: [...own, ...serverOperations('postgresql')] } });
    const logfile = readValue(server, 'parameters', 'logfile') ?? `/var/log/postgresql/${resource}.log`;
    assign(draft, resource, 'parameters', 'rep_mode', undefined);
    assign(draft, resource, 'parameters', 'logfile', logfile);
    const meta = (name: string): string | undefined => readValue(draft.need(clone), 'meta', name);
    for (const [name, value] of Object.entries(policies))
      if (meta(name) === undefined && (defaults.get(name) ?? value) === value)
        assign(draft, clone, 'meta', name, value);
    // This threshold would turn every killed process into a failover.
    if (meta('migration-threshold') === '1') assign(draft, clone, 'meta', 'migration-threshold', undefined);
  });
  return withFencingPriority(converted);
}
