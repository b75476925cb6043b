/** `systole export`: prints the cluster's services as a stack file, and warns about what that cannot express. */
import { type Configuration, hidden } from '@systole/cib';
import { exportedAlerts } from '@systole/services/definition/alerts';
import { clusterMembers, nodesOf } from '@systole/services/definition/database-layout';
import { differingKeys, withoutSecrets } from '@systole/services/definition/differences';
import { type Definition, keysOf, mapOptions, serviceOptions, withOptions } from '@systole/services/definition/options';
import { layoutOf, metaOf } from '@systole/services/definition/layout';
import { manualEdits } from '@systole/services/definition/manual-edits';
import { hasVariables } from '@systole/services/definition/options';
import { loadService } from '@systole/services/definition/stored';
import { databaseNamed } from '@systole/services/definition/database';
import { setupOf } from '@systole/services/planning/database-setups';
import { Document, isScalar, visit } from 'yaml';
import { liveCib } from '../../shell/change.ts';
import type { Context } from '../../shell/context.ts';
import { execute } from '../../shell/procedure.ts';
import { nested } from './database-entry.ts';
import { dataOptions, definitionToRebuild, lacksDataOption, type RunningService, runningServices } from './running.ts';
import { installedSchema } from './schema.ts';

interface Exported {
  readonly name: string;
  /** Undefined if the file cannot describe the service. */
  readonly entry: object | undefined;
  readonly warnings: readonly string[];
}

/** Writes a single address without its list. */
const compact = (definition: Definition): Readonly<Record<string, unknown>> =>
  Object.fromEntries(
    keysOf(definition).map((key) => {
      const value = definition[key];
      const isSingle = serviceOptions[key].kind === 'address' && Array.isArray(value) && value.length === 1;
      return [key, isSingle ? value[0] : value];
    }),
  );

const omitting = (name: string, omissions: readonly string[]): readonly string[] =>
  omissions.map((text) => `${name}: the file omits ${text}`);

const isStoppedOnRequest = (configuration: Configuration, { parts }: RunningService): boolean =>
  metaOf(layoutOf(configuration, parts).top, 'target-role')?.toLowerCase() === 'stopped';

/** A database on all members does not name them, so that its entry also fits machines with other names. */
async function databaseToRebuild(context: Context, configuration: Configuration, name: string) {
  const database = databaseNamed(configuration, name);
  const { unstated } = setupOf(database.kind);
  const found = unstated && (await execute(context, unstated({ random: () => crypto.randomUUID() }, database)));
  const isEverywhere = clusterMembers(configuration).join() === nodesOf(database.definition).toSorted().join();
  const definition = mapOptions((key) => database.definition[key] ?? found?.options[key]);
  return {
    definition: withOptions(definition, {}, isEverywhere ? ['data-from', 'standby'] : []),
    omissions: found?.omissions ?? [],
  };
}

async function exportService(
  context: Context,
  configuration: Configuration,
  service: RunningService,
): Promise<Exported> {
  const { name, definition } = service;
  const leftOut = (reason: string): Exported => ({
    name,
    entry: undefined,
    warnings: [`${name} is not in the file: ${reason}`],
  });
  if (!service.isExpressible)
    return leftOut('it runs no unit, command or Compose project; save it with "systole configure save"');
  if (definition.database !== undefined && definition.ip === undefined) return leftOut('it has no floating IP address');
  const database = definition.database && (await databaseToRebuild(context, configuration, name));
  const masked = withoutSecrets(definition);
  const places = differingKeys(definition, masked).flatMap((key) =>
    hasVariables(key)
      ? Object.keys(masked[key] ?? {}).filter((one) => masked[key]?.[one] !== definition[key]?.[one])
      : key,
  );
  const advice = 'This cluster keeps the real values; for another one, fill them in, or move them to an env-file';
  const secrets =
    places.length === 0
      ? []
      : [`${name}: possible secrets in ${places.join(', ')} are written as ${hidden}. ${advice}`];
  // The entry has the edits that an option can express, so it is the baseline.
  const loaded = { ...loadService(configuration, service.parts), stored: definition, isStored: true };
  const edits = manualEdits(configuration, service.parts, loaded);
  const omissions =
    service.parts.isMarked || edits.length === 0
      ? edits.map((edit) => `a manual edit: ${edit}`)
      : [
          `the settings of its hand-written resources that no option expresses; save them with "systole configure save"`,
        ];
  const entry = withoutSecrets(database?.definition ?? definitionToRebuild(service));
  const data = lacksDataOption(entry)
    ? [`${name}: its data location is not declared. Before you apply the file to another cluster, add ${dataOptions}`]
    : [];
  const stopped = isStoppedOnRequest(configuration, service) ? ['that it is stopped on request'] : [];
  return {
    name,
    entry: nested(compact(entry)),
    warnings: [...secrets, ...data, ...omitting(name, [...stopped, ...omissions, ...(database?.omissions ?? [])])],
  };
}

function exportAlerts(configuration: Configuration): { readonly alerts: object; readonly warnings: readonly string[] } {
  const all = [...exportedAlerts(configuration)];
  const warnings = all.flatMap(([name, definition]) => {
    if (definition === undefined)
      return `the alert ${name} is not in the file, which cannot express it; save it with "systole configure save"`;
    return JSON.stringify(definition).includes(hidden)
      ? `the alert ${name} has secrets, which are written as ${hidden}. This cluster keeps the real values; for another one, fill them in`
      : [];
  });
  return { alerts: Object.fromEntries(all.filter(([, definition]) => definition !== undefined)), warnings };
}

function render(content: object, warnings: readonly string[]): string {
  // Programs that read YAML 1.1, such as Ansible, must see the same values.
  const document = new Document(content, { compat: 'yaml-1.1', aliasDuplicateObjects: false });
  visit(document, {
    Seq: (_, node) => void (node.flow = node.items.every((item) => isScalar(item) && !/\s/.test(String(item.value)))),
  });
  document.commentBefore = [`yaml-language-server: $schema=${installedSchema}`, ...warnings]
    .map((line) => ` ${line}`)
    .join('\n');
  return document.toString({ lineWidth: 0, singleQuote: true, flowCollectionPadding: false });
}

export async function exportStack(context: Context): Promise<void> {
  const { configuration } = await liveCib(context);
  const sorted = runningServices(configuration).toSorted((a, b) => (a.name < b.name ? -1 : 1));
  const exported = await Promise.all(sorted.map((service) => exportService(context, configuration, service)));
  const services = Object.fromEntries(
    exported.flatMap(({ name, entry }) => (entry === undefined ? [] : [[name, entry]])),
  );
  const { alerts, warnings: ofAlerts } = exportAlerts(configuration);
  const content = { services, ...(Object.keys(alerts).length > 0 && { alerts }) };
  const warnings = [...exported.flatMap((one) => one.warnings), ...ofAlerts];
  for (const text of warnings) context.remark(`warning: ${text}`);
  context.answerExactly(content, () => render(content, warnings));
}
