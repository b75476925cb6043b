/** Options of the commands in `tree/network.ts`. */

export const enableMetricsOptions = [
  ['--listen [ADDRESS:]PORT', 'address and port to listen on (default: port 5418 on all addresses)'],
  ['--open here,health', 'endpoints to serve without the token: /here/RESOURCE, /health or both'],
] as const;

export const enableConsoleOptions = [
  ['--listen [ADDRESS:]PORT', 'address and port to listen on (default: port 5417 on all addresses)'],
  ['--may LEVEL', 'maximum permission for any console user: look (read-only), operate or configure'],
] as const;

export const consoleLinkOptions = [
  ['--look', 'make the session read-only, for example for a wall display'],
  ['--for DURATION', 'session lifetime (default: 30d, maximum: 400d)'],
] as const;

export const revokeSessionsOptions = [['--all', 'sign out all users']] as const;
