/** Clone instances are named `RESOURCE:NUMBER` in the status section and in transitions. */

/** Strips the instance suffix from a resource name: `web:1` → `web`. Any other name is returned unchanged. */
export const resourceIdOf = (name: string): string => (name.includes(':') ? name.replace(/:\d+$/, '') : name);
