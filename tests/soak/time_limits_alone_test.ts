/** The tests that use `timeLimit`, with nothing beside them and without a margin. */
import "../clients/store/group_test.ts";
import "../clients/store/hostile_test.ts";
import "../clients/store/hostile_tls_test.ts";
import "../clients/up_test.ts";
import { useExactTimeLimits } from "../time_limit.ts";

useExactTimeLimits();
