/** `crm_error`: translates the exit statuses of Pacemaker's tools, and the result codes that appear in Pacemaker's logs. */
import { type CommandOutput, exitCodes, failure, success } from './call/command-context.ts';
import { type Call, defineProgram } from './call/program.ts';
import { describeExitCode, element } from './call/result-xml.ts';

const options = {
  name: ['flag', '-n', '--name'],
  list: ['flag', '-l', '--list'],
  exit: ['flag', '-X', '--exit'],
  rc: ['flag', '-r', '--rc'],
  verbose: ['flag', '-V', '--verbose'],
} as const;

interface ResultCode {
  readonly code: number;
  readonly name: string;
  readonly description: string;
}

/** The symbolic names of exit statuses without `CRM_EX_`, in runs of consecutive numbers. */
const exitNames: Readonly<Record<number, string>> = {
  0: 'OK ERROR INVALID_PARAM UNIMPLEMENT_FEATURE INSUFFICIENT_PRIV NOT_INSTALLED NOT_CONFIGURED NOT_RUNNING PROMOTED FAILED_PROMOTED',
  64: 'USAGE DATAERR NOINPUT NOUSER NOHOST UNAVAILABLE SOFTWARE OSERR OSFILE CANTCREAT IOERR TEMPFAIL PROTOCOL NOPERM CONFIG',
  100: 'FATAL PANIC DISCONNECT OLD DIGEST NOSUCH QUORUM UNSAFE EXISTS MULTIPLE EXPIRED NOT_YET_IN_EFFECT INDETERMINATE UNSATISFIED',
  124: 'TIMEOUT',
  190: 'DEGRADED DEGRADED_PROMOTED',
  193: 'NONE',
};

const exitStatuses: readonly ResultCode[] = Object.entries(exitNames).flatMap(([first, names]) =>
  names.split(' ').map((name, offset) => {
    const code = Number(first) + offset;
    return { code, name: `CRM_EX_${name}`, description: describeExitCode(code) ?? '' };
  }),
);

/** Pacemaker's function results, from -1001 downwards. The older ones also have a positive legacy number. */
const functionResults: readonly (readonly [name: string, description: string, legacy?: number])[] = [
  ['error', 'Error', 201],
  ['unknown_format', 'Unknown output format', 217],
  ['bad_nvpair', 'Bad name/value pair given', 216],
  ['already', 'Already in requested state', 215],
  ['node_unknown', 'Node not found', 214],
  ['multiple', 'Resource active on multiple nodes', 213],
  ['cib_corrupt', 'Could not parse on-disk configuration', 212],
  ['cib_save', 'Could not save new configuration to disk', 210],
  ['cib_backup', 'Could not archive previous configuration', 209],
  ['cib_modified', 'On-disk configuration was manually modified', 208],
  ['diff_resync', 'Application of update diff failed, requesting full refresh', 207],
  ['diff_failed', 'Application of update diff failed', 206],
  ['old_data', 'Update was older than existing configuration', 205],
  ['transform_failed', 'Schema transform failed', 204],
  ['schema_unchanged', 'Schema is already the latest available'],
  ['schema_validation', 'Update does not conform to the configured schema', 203],
  ['no_quorum', 'Operation requires quorum', 202],
  ['ipc_unauthorized', 'IPC server is blocked by unauthorized process'],
  ['ipc_unresponsive', 'IPC server is unresponsive'],
  ['ipc_pid_only', 'IPC server process is active but not accepting connections'],
  ['op_unsatisfied', 'Not applicable under current conditions'],
  ['undetermined', 'Result undetermined'],
  ['before_range', 'Result occurs before given range'],
  ['within_range', 'Result occurs within given range'],
  ['after_range', 'Result occurs after given range'],
  ['no_output', 'Output message produced no output'],
  ['no_input', 'Input file not available'],
  ['underflow', 'Value too small to be stored in data type'],
  ['dot_error', 'Error writing dot(1) file'],
  ['graph_error', 'Error writing graph file'],
  ['invalid_transition', 'Cluster simulation produced invalid transition'],
  ['unpack_error', 'Unable to parse CIB XML'],
  ['duplicate_id', 'Two or more XML elements have the same ID'],
];

const noError: ResultCode = { code: 0, name: 'pcmk_rc_ok', description: 'OK' };

const tables = {
  exit: exitStatuses,
  rc: [
    ...functionResults.map(([name, description], index) => ({
      code: -1001 - index,
      name: `pcmk_rc_${name}`,
      description,
    })),
    noError,
  ],
  legacy: [
    noError,
    ...functionResults.flatMap(([name, description, code]) =>
      code === undefined ? [] : [{ code, name: `pcmk_err_${name === 'error' ? 'generic' : name}`, description }],
    ),
  ],
};

function lookUp(kind: keyof typeof tables, code: number): ResultCode {
  const known = tables[kind].find((one) => one.code === (kind === 'legacy' ? Math.abs(code) : code));
  if (known !== undefined) return { ...known, code };
  if (kind === 'exit') {
    const description = code > 128 && code < 256 ? 'Interrupted by signal' : 'Unknown exit status';
    return { code, name: 'CRM_EX_UNKNOWN', description };
  }
  if (kind === 'rc' && code < 0) return { code, name: 'Unknown', description: 'Error' };
  // Pacemaker takes any other number for an errno. No tool here returns those, so a bare number is most likely an exit status.
  const status = kind === 'legacy' ? exitStatuses.find((one) => one.code === Math.abs(code)) : undefined;
  return { name: 'Unknown', description: `Unknown error ${Math.abs(code)}`, ...status, code };
}

function run({ args }: Call<keyof typeof options>): CommandOutput {
  const kind = args.last(['exit', 'rc']) ?? 'legacy';
  const numbers = args.operands();
  const invalid = numbers.find((word) => !/^-?\d{1,9}$/.test(word));
  if (invalid !== undefined) return failure(exitCodes.usage, `"${invalid}" is not a number`);
  const isList = args.has('list') || numbers.length === 0;
  const codes = isList
    ? tables[kind].toSorted((a, b) => a.code - b.code)
    : numbers.map((word) => lookUp(kind, Number(word)));
  const [hasNames, hasNumbers] = [args.has('name'), args.has('verbose') || isList];
  const lines = codes.map(({ code, name, description }) =>
    hasNumbers
      ? `${String(code).padStart(5)}: ${hasNames ? `${name.padEnd(26)}  ` : ''}${description}`
      : `${hasNames ? `${name} - ` : ''}${description}`,
  );
  const xml = codes.map(({ code, name, description }) =>
    element('result-code', { code: String(code), name: hasNames ? name : undefined, description }),
  );
  return { ...success(...lines), xml };
}

export const crmError = defineProgram({ options, formats: ['xml'], run });
