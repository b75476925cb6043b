/** The recipes for the operator's own software: a unit, a command or a Compose project. */
import { sh } from '@systole/kernel';
import { address, addressOptions } from './address.ts';
import { healthCheck, type Parameter, type Recipe } from './recipe.ts';

const ofCommand = (name: string, meaning: string, kind: NonNullable<Parameter['kind']>): Parameter => ({
  name,
  meaning,
  kind,
  isOptional: true,
  requires: 'command',
});

export const programParameters: readonly Parameter[] = [
  { name: 'command', meaning: 'the program and its arguments', kind: 'words', isOptional: true },
  ofCommand('user', 'the user that runs the command', 'name'),
  ofCommand('directory', "the command's working directory", 'pathWithSpaces'),
  ofCommand('environment', "the command's variables, as NAME=VALUE …", 'words'),
  ofCommand('environment_file', "a file with the command's variables", 'pathWithSpaces'),
  ofCommand('forking', 'true if the command starts a daemon and exits', 'name'),
  ofCommand('kill_after', 'the seconds between SIGTERM and SIGKILL', 'number'),
  { name: 'unit', meaning: 'the systemd unit', isOptional: true },
];

export const program =
  '{unit?systemd:{unit}}{command?ocf:systole:command params command={command}}{user? user={user}}' +
  '{directory? directory={directory}}{environment? environment={environment}}' +
  '{environment_file? environment_file={environment_file}}{forking? forking={forking}}{kill_after? kill_after={kill_after}}';

export const engine: Parameter = {
  name: 'engine',
  meaning: 'docker or podman (default: docker if it is installed)',
  isOptional: true,
};

/** `project` names the parameter that has the directory of a Compose project, if the recipe has one. */
export const supervisionParameters = (project = ''): readonly Parameter[] => [
  healthCheck,
  { name: 'files', meaning: 'the files that must be the same on all nodes', kind: 'words', isOptional: true },
  { name: 'except', meaning: 'those of the files that may differ', kind: 'words', isOptional: true, requires: 'files' },
  {
    name: 'check',
    meaning: `a command that checks a standby${project === '' ? '' : ' (default for Compose: a test of the project)'}`,
    kind: 'words',
    isOptional: true,
    derived: (values) => {
      const directory = values.get(project);
      const named = values.has('engine') ? sh` ${values.get('engine') ?? ''}` : '';
      return directory && `$SYSTOLE_AGENTS/compose/compose check ${sh`${directory}`}${named}`;
    },
  },
  {
    name: 'start_timeout',
    meaning: 'the time allowed for a start and its warm-up',
    kind: 'duration',
    fallback: '100s',
  },
  {
    name: 'stop_timeout',
    meaning: 'the time allowed for a stop (default: 100s, or enough for kill_after)',
    kind: 'duration',
    isOptional: true,
    // A command gets at most three quarters of it.
    derived: (values) => `${Math.max(100, Math.ceil(1.5 * Number(values.get('kill_after'))) || 0)}s`,
  },
];

export const supervision =
  '{url? meta health-check={url}}{files? meta standby-files={files}}{except? meta standby-files-exclude={except}}' +
  '{check? meta standby-check={check}} op start timeout={start_timeout} interval=0 op stop timeout={stop_timeout} interval=0';

export const optionalAddress: readonly Parameter[] = [
  { ...address, meaning: `${address.meaning}; a worker needs none`, isOptional: true },
  ...addressOptions.map((one) => ({ ...one, requires: 'ip' })),
];

const addressLine =
  '{ip?primitive {id}-ip ocf:systole:vip params ip={ip}}{cidr_netmask? cidr_netmask={cidr_netmask}}{nic? nic={nic}}{ipv6? preferred_lft=0}' +
  '{ip? op start timeout=20s interval=0 op stop timeout=20s interval=0 op monitor interval=10s timeout=20s}';

export const application: Recipe = {
  name: 'application',
  summary: 'your own command or systemd unit, with a health check and a floating IP address',
  details:
    'Specify either command or unit. The application must be installed on all nodes. Only the cluster can start the unit.\n' +
    'Without url, a crash is detected, but a hang is not. "systole service add" creates the same, and also checks the nodes.',
  parameters: [
    { name: 'id', meaning: 'name of the group', kind: 'id', fallback: 'app' },
    ...programParameters,
    ...supervisionParameters(),
    ...optionalAddress,
  ],
  oneOf: ['command', 'unit'],
  text: `${addressLine}
primitive {id}-server ${program}{unit? meta prevent-external-start=true}${supervision} op monitor interval=5s timeout=100s
group {id}{ip? {id}-ip} {id}-server meta resource-stickiness=100 allow-duplicates=false`,
};

export const compose: Recipe = {
  name: 'compose',
  summary: 'a Docker or Podman Compose project with a floating IP address',
  details:
    'The project and its images must be on all nodes, and no unit may start it at boot. Volumes are not replicated.\n' +
    'The cluster replaces the restart policies. With url, it also stops a copy that was started on a standby.',
  parameters: [
    { name: 'id', meaning: 'name of the group', kind: 'id', fallback: 'stack' },
    { name: 'directory', meaning: 'the directory of the Compose file', kind: 'pathWithSpaces' },
    engine,
    ...supervisionParameters('directory'),
    ...optionalAddress,
  ],
  text: `${addressLine}
primitive {id}-containers ocf:systole:compose params directory={directory}{engine? engine={engine}}${supervision} op monitor interval=5s timeout=60s
group {id}{ip? {id}-ip} {id}-containers meta resource-stickiness=100 allow-duplicates=false`,
};
