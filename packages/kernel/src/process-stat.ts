/** Parses the contents of `/proc/PID/stat`. */

/** Linux reports the times of processes in these units on every architecture. */
export const clockTickMs = 10;

export interface ProcessStat {
  /** The program's name, truncated to 15 bytes. */
  readonly name: string;
  readonly state: string;
  readonly parent: number;
  readonly group: number;
  readonly session: number;
  /** User and system time, of the process and of the children that it has waited for. */
  readonly cpuMs: number;
  readonly threads: number;
  /** Start time in clock ticks since boot. Together with the pid, it identifies a process until the machine reboots. */
  readonly startTicks: string;
}

export function parseProcessStat(text: string): ProcessStat {
  // The name may itself contain parentheses and spaces, so split at the last closing parenthesis.
  const nameEnd = text.lastIndexOf(')');
  const fields = text.slice(nameEnd + 2).split(' ');
  return {
    name: text.slice(text.indexOf('(') + 1, nameEnd),
    state: fields[0] ?? '',
    parent: Number(fields[1]),
    group: Number(fields[2]),
    session: Number(fields[3]),
    cpuMs: clockTickMs * fields.slice(11, 15).reduce((sum, ticks) => sum + Number(ticks), 0),
    threads: Number(fields[17]),
    startTicks: fields[19] ?? '',
  };
}
