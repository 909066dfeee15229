/** `balsa fork advance DURATION`. */
import { advanceCommand } from "../../simulation/fork/commands.ts";
import { defineCommand } from "../command.ts";
import { NAME_FLAG } from "./flags.ts";

export const command = defineCommand({
  description:
    "Lets virtual time pass in a fork, at most 31d: CronJobs run, Jobs end, autoscalers scale.\n" +
    "Ctrl-C stops the clock at the time that it has reached, with exit code 1.\n" +
    "Example: balsa fork advance 2h",
  operands: ["DURATION"],
  sections: { "Flags": NAME_FLAG },
  run: ({ name }, [duration]) => advanceCommand(name, duration),
});
