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
  ['unknown_format', 'The output format is not supported', 217],
  ['bad_nvpair', 'Expected NAME=VALUE', 216],
  ['already', 'Nothing needs to change', 215],
  ['node_unknown', 'The node does not exist', 214],
  ['multiple', 'The resource is running on more than one node', 213],
  ['cib_corrupt', 'The stored CIB is corrupt', 212],
  ['cib_save', 'Writing the CIB file failed', 210],
  ['cib_backup', 'Backing up the CIB file failed', 209],
  ['cib_modified', 'The CIB file was edited outside the cluster', 208],
  ['diff_resync', 'The patch does not apply, so the whole CIB must be synchronized', 207],
  ['diff_failed', 'The patch does not apply', 206],
  ['old_data', 'The cluster has a newer CIB version', 205],
  ['transform_failed', 'The CIB cannot be converted to another schema', 204],
  ['schema_unchanged', 'There is no newer schema'],
  ['schema_validation', 'The change would make the CIB invalid', 203],
  ['no_quorum', 'The partition has no quorum', 202],
  ['ipc_unauthorized', 'An untrusted process owns the daemon socket'],
  ['ipc_unresponsive', 'The daemon is not responding'],
  ['ipc_pid_only', 'The daemon is running, but its socket is not ready'],
  ['op_unsatisfied', 'The condition is not met'],
  ['undetermined', 'The outcome is unknown'],
  ['before_range', 'The range has not started yet'],
  ['within_range', 'The value is in the range'],
  ['after_range', 'The range has ended'],
  ['no_output', 'There is nothing to print'],
  ['no_input', 'The input cannot be read'],
  ['underflow', 'Numeric underflow'],
  ['dot_error', 'The Graphviz file cannot be saved'],
  ['graph_error', 'The transition graph cannot be saved'],
  ['invalid_transition', 'The simulated transition cannot complete'],
  ['unpack_error', 'The CIB is malformed'],
  ['duplicate_id', 'An ID is not unique'],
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
