/** Derives the unit in which a database server runs from the distribution's unit, whose sandbox, limits and environment it keeps. */

export interface ServerUnit {
  readonly description: string;
  /** The text of the distribution's unit and of its drop-ins, in the order in which systemd applies them. */
  readonly sources: readonly string[];
  /** The part of that unit's name after the `@`. */
  readonly instance: string;
  readonly user: string;
  /** The absolute path of the first of `argv`. */
  readonly program: string;
  readonly argv: readonly string[];
  readonly resource: string;
  /** The directory for the files `output` and `pid`. */
  readonly runtime: string;
  /** The directories to which the server writes. */
  readonly writable: readonly string[];
  /** The other absolute paths in its configuration. */
  readonly readable: readonly string[];
  /** The limit of open files that it gets at least. */
  readonly openFiles: number;
}

/** The agent decides when the server runs, as whom, and where its output goes. It must also see the server's files, process and ports. */
const replaced =
  /^(?:Type|ExitType|Exec(?:Condition|Start|Stop|Reload)\w*|Restart\w*|Timeout\w*|Watchdog\w*|Runtime\w*|\w*Kill\w*|SendSIGHUP|OOMPolicy|NotifyAccess|PIDFile|BusName|Sockets|RemainAfterExit|Standard\w*|User|Group|DynamicUser|Permissions\w*|(?:State|Logs|Cache|Configuration)Directory\w*|Root\w*|Private(?:Network|PIDs)|IPAddress\w*|SocketBind\w*|StartLimit\w*|\w+Action)$/u;

/** Each of these settings would hide a path that matches. */
const hiding: Readonly<Record<string, RegExp>> = {
  ProtectHome: /^\/(?:home|root|run\/user)(?:\/|$)/u,
  PrivateTmp: /^(?:\/var)?\/tmp(?:\/|$)/u,
};

/** The assignments in the `[Service]` sections. */
function serviceSettings(text: string): readonly (readonly [name: string, value: string])[] {
  const lines = text.replaceAll(/^\s*[#;].*\n?/gmu, '').replaceAll('\\\n', ' ');
  const sections = lines.split(/^\s*(?=\[)/mu).filter((section) => section.startsWith('[Service]'));
  return [...sections.join('\n').matchAll(/^[ \t]*(\w+)[ \t]*=(.*)$/gmu)].map(([, name = '', value = '']) => [
    name,
    value.trim(),
  ]);
}

const literal = (text: string): string => text.replaceAll('%', '%%');
const quoted = (text: string): string => literal(JSON.stringify(text));
const commandLine = (words: readonly string[]): string =>
  words.map((word) => quoted(word).replaceAll('$', () => '$$')).join(' ');

/** systemd writes this file, so that the server is known even if the action is aborted. It has the process ID and the start time. */
const recordPid = `echo "$MAINPID $(sed 's/.*) //' "/proc/$MAINPID/stat" | cut -d ' ' -f 20)" >"$0/pid"`;

/** A sandbox must not keep the server from the files that it is configured to use, because a standby may lack the primary's drop-ins. */
function inheritedSettings({
  sources,
  instance,
  program,
  writable,
  readable,
  openFiles,
}: ServerUnit): readonly string[] {
  const paths = [program, ...writable, ...readable];
  const settings = sources
    .flatMap(serviceSettings)
    .filter(([name]) => !replaced.test(name) && !paths.some((path) => hiding[name]?.test(path)));
  const executables = [program, ...readable.filter((path) => path.endsWith('.so'))];
  const limit = settings.findLast(([name]) => name === 'LimitNOFILE')?.[1] ?? '0';
  return [
    ...settings.map(
      ([name, value]) => `${name}=${value.replaceAll(/%[%iI]/gu, (one) => (one === '%%' ? one : instance))}`,
    ),
    ...writable.map((path) => `ReadWritePaths=${quoted(`-${path}`)}`),
    ...(settings.some(([name]) => name === 'NoExecPaths') ? executables : []).map(
      (path) => `ExecPaths=${quoted(`-${path}`)}`,
    ),
    ...(Number(limit) < openFiles ? [`LimitNOFILE=${openFiles}`] : []),
  ];
}

/** Like `systole-resources.service`, the unit leaves the server to its agent, also in a shutdown and after an OOM kill. */
export const formatServerUnit = (unit: ServerUnit): string => `# Written by Systole at each start of the server.
[Unit]
Description=${literal(unit.description)}
DefaultDependencies=no
IgnoreOnIsolate=yes
Before=systole.slice
CollectMode=inactive-or-failed
StartLimitIntervalSec=0

[Service]
UMask=007
TasksMax=infinity
${inheritedSettings(unit).join('\n')}
Type=exec
User=${literal(unit.user)}
OOMPolicy=continue
TimeoutStopSec=15min
Environment=${quoted(`OCF_RESOURCE_INSTANCE=${unit.resource}`)}
StandardOutput=append:${literal(unit.runtime)}/output
ExecStart=${commandLine([`@${unit.program}`, ...unit.argv])}
ExecStartPost=+/bin/sh -c ${commandLine([recordPid, unit.runtime])}
`;
