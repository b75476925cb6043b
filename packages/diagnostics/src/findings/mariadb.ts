/** Reports the tables that do not meet the setup's requirements. MariaDB's primary lists them in its node attribute `NAME-weak-tables`. */
import type { StatusFinding } from '@systole/api';
import { allPrimitives, type Cib, configuredNames, traitsOf, unconditionalValues } from '@systole/cib';
import { printable } from '@systole/kernel';

/** The setup's checks give the same advice. */
export const weakTables = {
  otherEngines: {
    code: 'mariadb.otherEngines',
    level: 'warning',
    kind: 'tables that do not use InnoDB',
    harm: 'a crash can damage such a table, and a MEMORY table keeps a restarted standby from replicating',
    fix: 'convert each with ALTER TABLE NAME ENGINE=InnoDB',
  },
  keyless: {
    code: 'mariadb.keylessTables',
    level: 'note',
    kind: 'tables without a primary key',
    harm: 'standbys apply changes to such a table slowly, which delays a failover',
    fix: 'add a primary key to each',
  },
} as const;

type Tables = Partial<Record<keyof typeof weakTables, readonly string[]>>;

const isNameList = (value: unknown): boolean => Array.isArray(value) && value.every((one) => typeof one === 'string');

/** Undefined if the attribute is malformed. */
function parseTables(text: string): Tables | undefined {
  try {
    const { otherEngines = [], keyless = [] } = JSON.parse(text) as Tables;
    return isNameList(otherEngines) && isNameList(keyless) ? { otherEngines, keyless } : undefined;
  } catch {
    return undefined;
  }
}

function findingsOf(resource: string, service: string, attribute: string): readonly StatusFinding[] {
  const common = { about: { resource }, cures: [] };
  const tables = parseTables(attribute);
  if (tables === undefined) {
    const { code, level } = weakTables.otherEngines;
    const text = `the storage engines of ${service}'s tables are unknown`;
    return [{ ...common, code, level, text, cause: `the node attribute ${resource}-weak-tables is malformed` }];
  }
  return (['otherEngines', 'keyless'] as const).flatMap((key) => {
    const [names = [], { code, level, kind, harm, fix }] = [tables[key], weakTables[key]];
    const text = `${service} has ${kind}: ${printable(names.join(', '))}`;
    return names.length === 0 ? [] : { ...common, code, level, text, cause: harm, advice: fix };
  });
}

export const mariadbFindings = ({ configuration, status }: Cib): readonly StatusFinding[] =>
  allPrimitives(configuration.resources)
    .filter(({ agent }) => traitsOf(agent).database?.kind === 'mariadb')
    .flatMap(({ id }) => {
      // During a switchover, two nodes may have the attribute.
      const [attribute] = status.nodes.flatMap(
        ({ transientAttributes }) => unconditionalValues(transientAttributes).get(`${id}-weak-tables`) || [],
      );
      return attribute === undefined ? [] : findingsOf(id, configuredNames(configuration).serviceOf(id), attribute);
    });
