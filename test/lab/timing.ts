/** The benchmark flags that select the nodes' `timing` settings: `[--profile lan] [--heartbeat MS] [--suspect MS]`. */

export const timingFlags = {
  profile: { type: 'string', default: 'lan' },
  heartbeat: { type: 'string' },
  suspect: { type: 'string' },
} as const;

interface Given {
  readonly profile: string;
  readonly heartbeat?: string;
  readonly suspect?: string;
}

export const timingOf = ({ profile, heartbeat, suspect }: Given): object => ({
  profile,
  ...(heartbeat === undefined ? {} : { heartbeat: Number(heartbeat) }),
  ...(suspect === undefined ? {} : { suspect: Number(suspect) }),
});
