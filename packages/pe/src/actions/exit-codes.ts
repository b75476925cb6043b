/** Non-zero OCF exit codes that the policy engine can expect from an action. */

export const NOT_RUNNING = 7;
export const RUNNING_PROMOTED = 8;
