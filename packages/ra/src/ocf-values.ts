/** What the agents in TypeScript read from an OCF environment, as the shell agents do. */
type Environment = Readonly<Record<string, string | undefined>>;

/** Where agents keep state until the next boot. */
export const stateDirectoryOf = (environment: Environment): string =>
  environment['HA_RSCTMP'] || '/run/resource-agents';

export const instanceOf = (environment: Environment): string => environment['OCF_RESOURCE_INSTANCE'] || 'default';

/** The words of `is_true` in `ocf.sh`. */
export const isTrue = (parameter = ''): boolean => /^(?:1|on|[Tt]rue|TRUE|[Yy]es|YES)$/u.test(parameter);
