/**
 * Determines the machine's time zone, which applies to dates without an offset. Only I/O code calls this. Pure code
 * receives the zone as an input, so that its decisions are reproducible on any machine.
 *
 * `TZ` may name a file instead of a zone (`:/etc/localtime` is common in container images). The runtime then reports no
 * zone name, so the name is taken from the `/etc/localtime` symlink.
 */

const namesOfUtc: readonly (string | undefined)[] = ['UTC', 'Etc/UTC', 'GMT', 'Etc/GMT'];

/**
 * `set` is the value of `TZ`.
 *
 * A formatter is created only for unusual names, because the first use of `Intl.DateTimeFormat` costs 25 ms and
 * permanently adds 10 MB to the process.
 */
export function localTimeZone(readLink: (path: string) => string, set: string | undefined): string {
  const name = set ?? linkedZone(readLink);
  if (namesOfUtc.includes(name)) return 'UTC';
  if (name !== undefined && Intl.supportedValuesOf('timeZone').includes(name)) return name;
  const { timeZone } = new Intl.DateTimeFormat().resolvedOptions();
  if (isTimeZone(timeZone)) return timeZone;
  const linked = linkedZone(readLink);
  return isTimeZone(linked) ? linked : 'UTC';
}

/** Returns the zone that `/etc/localtime` links to, or undefined if it is not a symlink. UTC is then the fallback. */
function linkedZone(readLink: (path: string) => string): string | undefined {
  try {
    return /\/zoneinfo\/(?:posix\/|right\/)?(.+)$/.exec(readLink('/etc/localtime'))?.[1];
  } catch {
    return undefined;
  }
}

function isTimeZone(name: string | undefined): name is string {
  if (name === undefined || name === 'Etc/Unknown') return false;
  try {
    return new Intl.DateTimeFormat('en', { timeZone: name }).resolvedOptions().timeZone !== 'Etc/Unknown';
  } catch (error) {
    if (error instanceof RangeError) return false;
    throw error;
  }
}
