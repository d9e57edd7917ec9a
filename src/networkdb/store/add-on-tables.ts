/*
 * The names of the add-ons' tables that a full store treats specially (`headroom.ts`). They stand here, and not with
 * the add-ons, because a member that has not loaded an add-on must apply the same rules.
 */

/** The tables of `networkdb/cron`. */
export const CRON_TABLES = { reservations: 'cron', schedulers: 'cron:schedulers' } as const;

/** What the names of the two tables of `networkdb/registry` begin with. The service's name follows. */
export const REGISTRY_PREFIXES = { listed: 'registry:1:', failing: 'registry-failing:1:' } as const;
