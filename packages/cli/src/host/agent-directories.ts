/**
 * Additional agent directories from the configuration file. The shell reads that file once to find the daemon's socket,
 * and stores the directories here for agent lookups.
 */
let directories: readonly string[] = [];

export const agentDirectories = (): readonly string[] => directories;

export function setAgentDirectories(found: readonly string[]): void {
  directories = found;
}
