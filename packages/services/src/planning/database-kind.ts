/** Databases as a kind of service. */
import { servicesOfConfiguration } from '@systole/cib';
import { indented, invariant, sh } from '@systole/kernel';
import { refused } from '@systole/procedures/run';
import { databaseNamed } from '../definition/database.ts';
import { describeDifference, differences } from '../definition/differences.ts';
import { withOptions } from '../definition/options.ts';
import { partialRequest, type ServiceRequest } from '../definition/request.ts';
import { loadService } from '../definition/stored.ts';
import type { ServicePlan } from './plan.ts';
import type { Planner, Planning } from './planner.ts';
import { laterKeys, planNewDatabase } from './database-add.ts';
import { normalized, planDatabaseChange } from './database-change.ts';

/** A repeated `service add` changes nothing, but it adds the options that had to wait for the servers. */
function* planAddition(planner: Planner, request: ServiceRequest): Planning<ServicePlan> {
  const [{ configuration }, { name, definition }] = [planner.cib, request];
  invariant(definition.database !== undefined, 'the definition describes a database');
  const service = servicesOfConfiguration(configuration).find((one) => one.name === name);
  if (service === undefined) return yield* planNewDatabase(planner, request, definition.database);
  const loaded = loadService(configuration, service);
  const repeated = partialRequest(name, loaded.current, definition);
  const wanted = yield* normalized(planner, repeated, databaseNamed(configuration, name));
  const awaited = laterKeys.filter((key) => key === 'strict' || loaded.current[key] === undefined);
  const found = differences(loaded.current, withOptions(wanted.definition, loaded.current, awaited));
  if (found.length > 0)
    throw refused(
      `${name} already exists with other settings:${indented(found.map(describeDifference))}\n` +
        `To change it, run ${sh`systole service set ${name}`} with the same options`,
    );
  return yield* planDatabaseChange(planner, repeated, { service, loaded });
}

export const databases = { add: planAddition, change: planDatabaseChange };
