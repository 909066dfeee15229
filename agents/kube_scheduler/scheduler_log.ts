/** Receives the warnings of the scheduler, its policy and its extenders. */
export type SchedulerLog = (message: string, fields: Readonly<Record<string, unknown>>) => void;
