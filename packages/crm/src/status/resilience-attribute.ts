/** A private attribute of the DC: the cluster's weakest point. Absent while it survives the loss of any node. Sent to alerts. */
export const resilienceAttribute = '#resilience';
