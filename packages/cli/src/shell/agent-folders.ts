/**
 * Additional agent directories from the configuration file. The shell reads that file once to find the daemon's socket,
 * and stores the directories here for agent lookups.
 */
let folders: readonly string[] = [];

export const agentFolders = (): readonly string[] => folders;

export function setAgentFolders(found: readonly string[]): void {
  folders = found;
}
