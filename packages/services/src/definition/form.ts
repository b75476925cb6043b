/** How the console's form presents the options of a service: in which section, under which label, and with which example. */
import type { FormSection, OptionField } from '@systole/api/console';
import { defined } from '@systole/kernel';
import { databaseNames, hasOption } from '../databases/kinds.ts';
import { flagOf, type OptionKey, optionKeys, serviceOptions } from './options.ts';

type Presentation = readonly [section: FormSection, label: string, example?: string];

/** In the order of the form. An option without a row is labelled by its key, and follows those of its section. */
const presentations: Readonly<Partial<Record<OptionKey, Presentation>>> = {
  commands: ['Program', 'Commands', '/usr/local/bin/shop --port 8080'],
  units: ['Program', 'systemd units', 'nginx'],
  compose: ['Program', 'Project directory', '/srv/wiki'],
  engine: ['Program', 'Container engine'],
  env: ['Program', 'Environment variables', 'PORT=8080'],
  user: ['Program', 'Run as user', 'www-data'],
  files: ['Program', 'Files to publish', '/etc/shop'],
  database: ['Database', 'Database server'],
  'data-from': ['Data', 'Node that has the data', 'n1'],
  standby: ['Database', 'Standby nodes', 'n2'],
  databases: ['Database', 'Databases to create', 'shop'],
  settings: ['Database', 'Server settings', 'max_connections=200'],
  allow: ['Database', 'Networks that may log in', '10.0.0.0/24'],
  schedule: ['Schedule', 'When it runs', '03:00'],
  'run-timeout': ['Schedule', 'Time limit of a run', '30min'],
  'repeat-interrupted': ['Schedule', 'Repeat an interrupted run'],
  ip: ['Clients', 'Floating IP addresses', '10.0.0.100'],
  'read-ip': ['Clients', 'Address for read-only clients', '10.0.0.101'],
  check: ['Clients', 'Health check', 'http://localhost:8080/health'],
  'no-data': ['Data', 'It keeps no data'],
  'shared-data': ['Data', 'On shared storage, such as NFS'],
  'local-data': ['Data', 'On one node only'],
  data: ['Data', 'Directories to replicate', '/var/lib/wiki'],
  disk: ['Data', 'Disks for the replicated data', '/dev/vdb'],
  stateless: ['Data', 'Run on every node'],
  strict: ['Data', 'Require a second copy for writes'],
  backup: ['Backups', 'Backup location', 's3://bucket/shop'],
  'backup-keep': ['Backups', 'Retention period', '14d'],
  'backup-path': ['Backups', 'Directories to back up', '/var/lib/wiki'],
  needs: ['Dependencies', 'Starts after', 'db'],
  with: ['Dependencies', 'Runs on the same node as', 'db'],
  directory: ['Advanced', 'Working directory', '/srv/shop'],
  'env-file': ['Advanced', 'Environment file', '/etc/shop.env'],
  forking: ['Advanced', 'The command starts a daemon'],
  'start-order': ['Advanced', 'Start order', 'command unit'],
  nic: ['Advanced', 'Network interface', 'eth0'],
  'check-timeout': ['Advanced', 'Health check timeout', '5s'],
  'start-timeout': ['Advanced', 'Start timeout', '2min'],
  'stop-timeout': ['Advanced', 'Stop timeout', '2min'],
  'standby-check': ['Advanced', 'Standby check', 'nginx -t'],
  'standby-files': ['Advanced', 'Files to compare', '/etc/shop.conf'],
  'data-mount': ['Advanced', 'Required mount points', '/srv/data'],
  'fast-failover': ['Advanced', 'Fast failover after', '2s'],
  encrypt: ['Advanced', 'Encrypt the volume replication'],
  tls: ['Advanced', 'Encrypt the database replication'],
  cluster: ['Advanced', 'PostgreSQL cluster', '15/main'],
  'server-config': ['Advanced', 'Server configuration file', '/etc/redis/redis.conf'],
};

/** The planner checks these, because an existing volume is not part of a command's definition. */
const plannedRequirements: Readonly<Partial<Record<OptionKey, readonly OptionKey[]>>> = {
  backup: ['database', 'data', 'local-data', 'shared-data'],
};

function fieldOf(key: OptionKey): OptionField {
  const { kind, help, isList, choices, requires = plannedRequirements[key], contradicts } = serviceOptions[key];
  const isOfDatabase = requires?.length === 1 && requires[0] === 'database';
  const plainKey = key.replaceAll('-', ' ').replace(/^./u, (first) => first.toUpperCase());
  const [section, label, example] = presentations[key] ?? [isOfDatabase ? 'Database' : 'Advanced', plainKey];
  const excluded = optionKeys.filter((other) => serviceOptions[other].contradicts?.includes(key));
  return {
    key,
    flag: flagOf(key),
    kind,
    help,
    label,
    section,
    contradicts: [...(contradicts ?? []), ...excluded],
    databases: databaseNames.filter((name) => hasOption(name, key)),
    ...defined({ example, isList, choices, requires }),
  };
}

export const formFields: readonly OptionField[] = [
  ...new Set([...(Object.keys(presentations) as OptionKey[]), ...optionKeys]),
].map(fieldOf);
