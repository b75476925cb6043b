/** Classifies the resources of a status report. It imports nothing, so the console's page and the shell can load it cheaply. */

/** Whether a resource is a fence device and not a service. `agent` is the full name, such as `stonith:fence_ipmilan`. */
export const isFenceDevice = ({ agent }: { readonly agent?: string | undefined }): boolean =>
  agent?.startsWith('stonith:') === true;
