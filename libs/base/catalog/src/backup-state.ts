/** The system record `{shippedMs}`: the log backup has every change up to that time of the cluster, in milliseconds since 1970. */
export const LOG_SHIPPED_KEY = 'backup-state/log-shipped';
