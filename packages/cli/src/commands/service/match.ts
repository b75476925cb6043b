/** Makes a service match a whole definition, as a file has it. */
import { type Configuration, servicesOfConfiguration } from '@systole/cib';
import { needNoLostChange, type SeenService, seenIn, settingsOf } from '@systole/services/definition/concurrent-edit';
import { type Difference, differences } from '@systole/services/definition/differences';
import { type Definition, keysOf, serviceOptions, withOptions } from '@systole/services/definition/options';
import {
  needNoHarmfulOmission,
  newRequest,
  type ServiceRequest,
  wholeRequest,
} from '@systole/services/definition/request';
import { definitionOf, type LoadedService, loadService } from '@systole/services/definition/stored';
import type { Context } from '../../shell/context.ts';
import { addService } from './add.ts';
import type { Change } from './request.ts';
import { changeService } from './set.ts';

export interface Match {
  /** In a dry run, what it would be. */
  readonly action: 'added' | 'changed' | 'unchanged';
  readonly differences: readonly Difference[];
  /** The answer of `service add` or `service set`. */
  readonly text: string;
}

function checkedRequest(name: string, service: LoadedService, definition: Definition): ServiceRequest {
  needNoHarmfulOmission(name, service, definition);
  return wholeRequest(name, service, definition);
}

/**
 * Adds or changes the service, with the checks and the rollback of the commands. It prints their progress, but not their answer.
 *
 * @param definition From `parseDefinition`.
 * @param command The command line for the history.
 * @param base What the author has seen. The default is the service as it is now, before the command waits for its turn.
 */
export async function matchDefinition(
  context: Context,
  name: string,
  definition: Definition,
  command: string,
  base?: SeenService,
): Promise<Match> {
  const { configuration } = await context.client.cib();
  const live = seenIn(configuration, name);
  const seen = base ?? live;
  if (live.definition === undefined) {
    needNoLostChange(name, seen.definition && settingsOf(seen.definition), undefined, settingsOf(definition));
    const { facts, text } = await addService(context, newRequest(name, definition), command);
    return {
      action: facts.changed ? 'added' : 'unchanged',
      differences: facts.changed ? differences({}, definition) : [],
      text,
    };
  }
  const change: Change = { name, seen, requestFor: (service) => checkedRequest(name, service, definition) };
  const { facts, text } = await changeService(context, change, command);
  if (!facts.changed) return { action: 'unchanged', differences: [], text };
  const ofVolume = volumeDifferences(definitionOf(configuration, name), definition);
  return { action: 'changed', differences: [...ofVolume, ...(facts.changes ?? [])], text };
}

/** What `matchDefinition` reports if it starts a procedure, as far as that is known without asking the nodes. */
export function expectedMatch(configuration: Configuration, name: string, definition: Definition): Omit<Match, 'text'> {
  const service = servicesOfConfiguration(configuration).find((one) => one.name === name);
  if (service === undefined) return { action: 'added', differences: differences({}, definition) };
  const loaded = loadService(configuration, service);
  const changes = differences(loaded.current, checkedRequest(name, loaded, definition).definition);
  return { action: 'changed', differences: [...volumeDifferences(loaded.current, definition), ...changes] };
}

/** The steps of a volume report no differences. An existing one keeps its directories and disks, however they are spelled. */
function volumeDifferences(current: Definition, definition: Definition): readonly Difference[] {
  const keys = keysOf(definition).filter(
    (key) =>
      serviceOptions[key].isRecord &&
      (current.data === undefined ? definition.data !== undefined : serviceOptions[key].kind === 'switch'),
  );
  return differences(current, withOptions(current, definition, keys));
}
