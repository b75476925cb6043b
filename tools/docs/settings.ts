/** The reference of the configuration files, from their schemas. */
import { timingProfiles } from '@systole/messaging';
import { arbiterSchema } from '../../packages/daemon/src/configuration/arbiter-file.ts';
import { configurationSchema } from '../../packages/daemon/src/configuration/configuration-schema.ts';
import { duration } from '../../packages/daemon/src/configuration/settings-file.ts';
import { remoteSchema } from '../../packages/daemon/src/host/remote/remote-file.ts';
import { code, type Row, type Sections, table } from './markdown.ts';

interface Schema {
  readonly help?: string;
  readonly defaultHelp?: string;
  readonly description?: string;
  readonly type?: string;
  readonly const?: unknown;
  readonly enum?: readonly unknown[];
  readonly anyOf?: readonly Schema[];
  readonly items?: Schema;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly minimum?: number;
  readonly maximum?: number;
}

/** The top-level settings that each section of the page describes. All others are general settings. */
const sectionSettings: Readonly<Record<string, readonly string[]>> = {
  links: ['links', 'link_mode', 'messaging'],
  timing: ['timing'],
  quorum: ['quorum'],
  fencing: ['watchdog', 'watchdog_module', 'watchdog_timeout', 'disks'],
  site: ['site'],
  console: ['console', 'metrics'],
};

export function settingSections(): Sections {
  const all = Object.entries((configurationSchema as Schema).properties ?? {});
  const placed = Object.values(sectionSettings).flat();
  const select = (isSelected: (name: string) => boolean): string =>
    settingTable({ properties: Object.fromEntries(all.filter(([name]) => isSelected(name))) });
  return {
    general: select((name) => !placed.includes(name)),
    ...Object.fromEntries(
      Object.entries(sectionSettings).map(([section, names]) => [section, select((name) => names.includes(name))]),
    ),
    profiles: table(
      ['Profile', '`heartbeat`', '`suspect`', '`suspect_max`'],
      (['fast', 'lan', 'wan'] as const).map((name) => {
        const { heartbeatMs, suspectMs, suspectMaxMs } = timingProfiles[name];
        return [code(name), ...[heartbeatMs, suspectMs, suspectMaxMs].map((ms) => `${ms} ms`)];
      }),
    ),
    arbiter: settingTable(arbiterSchema),
    remote: settingTable(remoteSchema),
  };
}

const settingTable = (schema: Schema): string =>
  table(['Setting', 'Values', 'Default', 'Description'], rows(schema, ''));

function rows({ properties = {} }: Schema, prefix: string): readonly Row[] {
  return Object.entries(properties).flatMap(([name, setting]) => {
    const path = prefix + name;
    if (setting.help === undefined)
      throw new Error(`the setting ${path} has no description; wrap it in optional() or required()`);
    return [
      [code(path), values(setting), setting.defaultHelp ?? 'Required', setting.help],
      ...rows(setting, `${path}.`),
      ...rows(setting.items ?? {}, `${path}[].`),
    ];
  });
}

function values(schema: Schema): string {
  if (schema.description === (duration as Schema).description) return 'duration';
  if ('const' in schema) return code(String(schema.const));
  const choices = schema.anyOf ?? schema.enum?.map((value) => ({ const: value }));
  if (choices !== undefined) return choices.map(values).join(', ');
  const { type = '', items = {}, minimum, maximum } = schema;
  if (type === 'integer') return maximum === undefined ? `at least ${minimum}` : `${minimum} to ${maximum}`;
  if (type === 'array') return items.anyOf === undefined ? 'list' : `list of ${values(items)}`;
  if (type === 'object') return schema.properties === undefined ? 'map' : 'section';
  return type === 'string' ? 'text' : type;
}
