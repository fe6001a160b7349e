// What a chaos run and the module that it preloads into its nodes (`clients/sick-disk.ts`) agree on.

/** A file in the node's working directory. It holds the name of the disk's sickness, and is empty or absent while the disk is healthy. */
export const DISK_SICKNESS_FILE = 'disk-sickness'

/** The descriptor on which the parent process echoes what the node writes. */
export const ECHO_FD = 3
