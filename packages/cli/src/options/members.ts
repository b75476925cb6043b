/** Options of the commands in `tree/members.ts`. */

export const drainOptions = [
  ['--drain', 'if the node is online, move its resources away and stop its daemon first'],
] as const;

export const addOptions = [
  ['--trust-fence-devices', "confirm that the node's existing fence devices control the machine that will join"],
] as const;

export const replaceOptions = [...drainOptions, ...addOptions] as const;

export const addressOptions = [
  ['--link N', 'link to change; required if there are several'],
  ['--port N', 'UDP port of the temporary link, which the firewall must allow (default: 5406)'],
] as const;

export const addDeviceOptions = [
  ['--token-file FILE', 'file, on every node, that contains the bearer token for an HTTP witness'],
  [
    '--s3-credentials FILE',
    'file, on every node, with aws_access_key_id and aws_secret_access_key for a witness in S3',
  ],
  [
    '--algorithm NAME',
    'ffsplit (default) votes for one half of an even split; last_man_standing for one partition of any size',
  ],
  ['--votes N', 'votes of the device; default: 1, or with last_man_standing one less than all nodes together'],
  [
    '--tie-breaker NODE,…',
    'the node whose partition is preferred if nothing else decides; also lowest (default) or highest',
  ],
] as const;
