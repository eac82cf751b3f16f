/** Why Winnow itself has paused a view. This is apart from the schemas, which every command would otherwise load. */
export const PAUSE_REASONS = ['restore', 'tenant_removed'] as const;
