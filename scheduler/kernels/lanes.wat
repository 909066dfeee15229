;; The passes of a decision over all rows, in 128-bit lanes; nothing relaxed. A step is eight rows,
;; and one byte of a mask. `lanes.ts` calls them, and `layout.ts` has the addresses:
;;      0  two masks by step of one block        512  the resources of the balance
;;     16  the first step with the best total    768  the bounds of one block
;;     32  the curve, by percent                 896  whether each is in doubt
;;    256  the resources of the mean            1024  the mean, by two percentages
;; A resource is 32 bytes: the addresses of its allocatable and requested amounts, then the pod's
;; request and the weight as doubles.
(module
  (import "table" "memory" (memory 1))
  ;; Masks: the rows that are feasible so far, that have no estimate, and that have the best total.
  (import "table" "open" (global $open i32))
  (import "table" "odd" (global $odd i32))
  (import "table" "ties" (global $ties i32))
  ;; A mask: the rows whose node has another size than that of the step before in their block.
  (import "table" "unlike" (global $unlike i32))
  ;; 16 bits by row: the sum of the scores that `best` does not compute.
  (import "table" "offsets" (global $offsets i32))
  ;; Six vectors by step; `estimates.ts` names them.
  (import "table" "shares" (global $shares i32))

  ;; ---- NodeResourcesFit

  ;; Closes the rows that lack an amount of one resource, a block of 64 at a time. The keys of the
  ;; free amounts decide unless they equal that of the request; $keys is 0 if there are none.
  ;; At $floors each block has a key that none of its own is below, which spares reading them.
  (func (export "fit") (param $steps i32) (param $keys i32) (param $floors i32) (param $key i32)
    (param $allocatable i32) (param $requested i32) (param $amount f64) (param $isBacked i32)
    (local $mask i32) (local $end i32) (local $at i32) (local $rows i64) (local $unsure i64)
    (local $less i64) (local $pair i64) (local $wanted v128) (local $zero v128)
    (local $offered v128) (local $a v128) (local $b v128) (local $c v128) (local $d v128)
    (local.set $wanted (i16x8.splat (local.get $key)))
    (local.set $end (i32.add (local.tee $mask (global.get $open)) (local.get $steps)))
    (loop $blocks
      ;; Eight blocks at once, if all have enough. After the last block it may read other floors.
      (if (local.get $keys)
        (then
          (if (i16x8.all_true (i16x8.gt_s (v128.load (local.get $floors)) (local.get $wanted)))
            (then
              (local.set $keys (i32.add (local.get $keys) (i32.const 1024)))
              (local.set $floors (i32.add (local.get $floors) (i32.const 16)))
              (local.set $allocatable (i32.add (local.get $allocatable) (i32.const 4096)))
              (local.set $requested (i32.add (local.get $requested) (i32.const 4096)))
              (br_if $blocks
                (i32.lt_u (local.tee $mask (i32.add (local.get $mask) (i32.const 64)))
                  (local.get $end)))
              (return)))))
      (local.set $unsure (local.tee $rows (i64.load (local.get $mask))))
      (block $compared
        (br_if $compared (i32.eqz (local.get $keys)))
        (local.set $unsure (i64.const 0))
        (local.set $at (local.get $keys))
        (local.set $keys (i32.add (local.get $keys) (i32.const 128)))
        (br_if $compared (i32.gt_u (i32.load16_u (local.get $floors)) (local.get $key)))
        (local.set $a (call $order (local.get $at) (local.get $wanted)))
        (local.set $b (call $order (i32.add (local.get $at) (i32.const 32)) (local.get $wanted)))
        (local.set $c (call $order (i32.add (local.get $at) (i32.const 64)) (local.get $wanted)))
        (local.set $d (call $order (i32.add (local.get $at) (i32.const 96)) (local.get $wanted)))
        (local.set $less (call $signs (local.get $a) (local.get $b) (local.get $c) (local.get $d)))
        (local.set $rows (i64.and (local.get $rows) (i64.xor (i64.const -1) (local.get $less))))
        (if
          (i8x16.all_true
            (i8x16.min_u (i8x16.min_u (local.get $a) (local.get $b))
              (i8x16.min_u (local.get $c) (local.get $d))))
          (then
            (br_if $compared (i64.ne (local.get $less) (i64.const 0)))
            (i32.store16 (local.get $floors) (i32.add (local.get $key) (i32.const 1))))
          (else
            (local.set $unsure
              (i64.and (local.get $rows)
                (call $signs
                  (i8x16.eq (local.get $a) (local.get $zero))
                  (i8x16.eq (local.get $b) (local.get $zero))
                  (i8x16.eq (local.get $c) (local.get $zero))
                  (i8x16.eq (local.get $d) (local.get $zero))))))))
      (block $sure
        (loop $two
          (br_if $sure (i64.eqz (local.get $unsure)))
          (local.set $pair (i64.and (i64.ctz (local.get $unsure)) (i64.const 62)))
          (local.set $at (i32.shl (i32.wrap_i64 (local.get $pair)) (i32.const 3)))
          (local.set $offered (v128.load (i32.add (local.get $allocatable) (local.get $at))))
          (local.set $a
            (f64x2.gt (f64x2.splat (local.get $amount))
              (f64x2.sub (local.get $offered)
                (v128.load (i32.add (local.get $requested) (local.get $at))))))
          ;; Devices provide a backed resource on nodes that don't have it.
          (if (local.get $isBacked)
            (then
              (local.set $a
                (v128.and (local.get $a) (f64x2.ne (local.get $offered) (local.get $zero))))))
          (local.set $rows
            (i64.and (local.get $rows)
              (i64.xor (i64.const -1)
                (i64.shl (i64.extend_i32_u (i64x2.bitmask (local.get $a))) (local.get $pair)))))
          (local.set $unsure
            (i64.and (local.get $unsure) (i64.shl (i64.const -4) (local.get $pair))))
          (br $two)))
      (i64.store (local.get $mask) (local.get $rows))
      (local.set $floors (i32.add (local.get $floors) (i32.const 2)))
      (local.set $allocatable (i32.add (local.get $allocatable) (i32.const 512)))
      (local.set $requested (i32.add (local.get $requested) (i32.const 512)))
      (br_if $blocks
        (i32.lt_u (local.tee $mask (i32.add (local.get $mask) (i32.const 8))) (local.get $end)))))

  ;; A byte for each of 16 keys: negative if it is less than the wanted one, 0 if it is equal.
  (func $order (param $at i32) (param $wanted v128) (result v128)
    (i8x16.narrow_i16x8_s
      (i16x8.sub (v128.load (local.get $at)) (local.get $wanted))
      (i16x8.sub (v128.load offset=16 (local.get $at)) (local.get $wanted))))

  ;; The signs of 64 bytes.
  (func $signs (param v128 v128 v128 v128) (result i64)
    (i64.or
      (i64.extend_i32_u
        (i32.or (i8x16.bitmask (local.get 0))
          (i32.shl (i8x16.bitmask (local.get 1)) (i32.const 16))))
      (i64.shl
        (i64.extend_i32_u
          (i32.or (i8x16.bitmask (local.get 2))
            (i32.shl (i8x16.bitmask (local.get 3)) (i32.const 16))))
        (i64.const 32))))

  ;; ---- Masks

  ;; Adds an amount to the offsets of the rows that are in two masks.
  (func (export "add") (param $steps i32) (param $one i32) (param $other i32) (param $amount i32)
    (local $step i32) (local $at i32) (local $rows v128) (local $amounts v128)
    (local $low v128) (local $high v128)
    (local.set $low (v128.const i16x8 1 2 4 8 16 32 64 128))
    (local.set $high (i16x8.shl (local.get $low) (i32.const 8)))
    (local.set $amounts (i16x8.splat (local.get $amount)))
    (local.set $at (global.get $offsets))
    (loop $sixteen
      (local.set $rows
        (v128.and
          (v128.load16_splat (i32.add (local.get $one) (local.get $step)))
          (v128.load16_splat (i32.add (local.get $other) (local.get $step)))))
      (v128.store (local.get $at)
        (i16x8.add (v128.load (local.get $at))
          (v128.and (local.get $amounts)
            (i16x8.eq (v128.and (local.get $rows) (local.get $low)) (local.get $low)))))
      (v128.store offset=16 (local.get $at)
        (i16x8.add (v128.load offset=16 (local.get $at))
          (v128.and (local.get $amounts)
            (i16x8.eq (v128.and (local.get $rows) (local.get $high)) (local.get $high)))))
      (local.set $at (i32.add (local.get $at) (i32.const 32)))
      (br_if $sixteen
        (i32.lt_u (local.tee $step (i32.add (local.get $step) (i32.const 2))) (local.get $steps)))))

  ;; Out: the number of rows in a mask.
  (func (export "count") (param $steps i32) (param $at i32) (result i32)
    (local $end i32) (local $count i64)
    (local.set $end (i32.add (local.get $at) (local.get $steps)))
    (loop $block
      (local.set $count (i64.add (local.get $count) (i64.popcnt (i64.load (local.get $at)))))
      (br_if $block
        (i32.lt_u (local.tee $at (i32.add (local.get $at) (i32.const 8))) (local.get $end))))
    (i32.wrap_i64 (local.get $count)))

  ;; Out: the row of a rank, from 0, in a mask that has more rows than that.
  (func (export "nth") (param $mask i32) (param i32) (result i32)
    (local $step i32) (local $rows i64) (local $rank i64)
    (local.set $rank (i64.extend_i32_u (local.get 1)))
    (loop $block
      (local.set $rows (i64.load (i32.add (local.get $mask) (local.get $step))))
      (if (i64.ge_u (local.get $rank) (i64.popcnt (local.get $rows)))
        (then
          (local.set $rank (i64.sub (local.get $rank) (i64.popcnt (local.get $rows))))
          (local.set $step (i32.add (local.get $step) (i32.const 8)))
          (br $block))))
    (loop $row
      (if (i64.ne (local.get $rank) (i64.const 0))
        (then
          (local.set $rank (i64.sub (local.get $rank) (i64.const 1)))
          (local.set $rows (i64.and (local.get $rows) (i64.sub (local.get $rows) (i64.const 1))))
          (br $row))))
    (i32.add (i32.shl (local.get $step) (i32.const 3)) (i32.wrap_i64 (i64.ctz (local.get $rows)))))

  ;; ---- The scores of resources, exactly, for two rows; $at is eight times the first.

  ;; 0 = LeastAllocated, 1 = MostAllocated, 2 = RequestedToCapacityRatio.
  (global $strategy (mut i32) (i32.const 0))
  (global $meanEnd (mut i32) (i32.const 0))
  (global $meanWeight (mut i32) (i32.const 0))
  (global $balanceEnd (mut i32) (i32.const 0))
  (global $balanceWeight (mut i32) (i32.const 0))
  (func (export "setScores") (param i32 i32 i32 i32 i32)
    (global.set $strategy (local.get 0))
    (global.set $meanEnd (local.get 1))
    (global.set $meanWeight (local.get 2))
    (global.set $balanceEnd (local.get 3))
    (global.set $balanceWeight (local.get 4)))

  ;; NodeResourcesFit: the weighted mean over the resources that a node has.
  (func $mean (param $at i32) (result v128)
    (local $resource i32) (local $zero v128) (local $offered v128) (local $part v128)
    (local $counts v128) (local $weight v128) (local $total v128) (local $weights v128)
    (local.set $resource (i32.const 256))
    (loop $next
      (local.set $offered (v128.load (i32.add (i32.load (local.get $resource)) (local.get $at))))
      (local.set $counts (f64x2.ne (local.get $offered) (local.get $zero)))
      (local.set $part
        (f64x2.pmin (local.get $offered)
          (f64x2.add (v128.load64_splat offset=8 (local.get $resource))
            (v128.load (i32.add (i32.load offset=4 (local.get $resource)) (local.get $at))))))
      (if (i32.eqz (global.get $strategy))
        (then (local.set $part (f64x2.sub (local.get $offered) (local.get $part)))))
      (local.set $part
        (v128.and (local.get $counts)
          (f64x2.floor
            (f64x2.div (f64x2.mul (local.get $part) (v128.const f64x2 100 100))
              (local.get $offered)))))
      (if (i32.eq (global.get $strategy) (i32.const 2))
        (then
          (local.set $part (i32x4.trunc_sat_f64x2_s_zero (local.get $part)))
          (local.set $part
            (f64x2.convert_low_i32x4_s
              (i32x4.replace_lane 1
                (i32x4.splat (i32.load8_u offset=32 (i8x16.extract_lane_u 0 (local.get $part))))
                (i32.load8_u offset=32 (i8x16.extract_lane_u 4 (local.get $part))))))
          (local.set $counts
            (v128.and (local.get $counts) (f64x2.gt (local.get $part) (local.get $zero))))))
      (local.set $weight
        (v128.and (local.get $counts) (v128.load64_splat offset=16 (local.get $resource))))
      (local.set $total
        (f64x2.add (local.get $total) (f64x2.mul (local.get $part) (local.get $weight))))
      (local.set $weights (f64x2.add (local.get $weights) (local.get $weight)))
      (br_if $next
        (i32.lt_u (local.tee $resource (i32.add (local.get $resource) (i32.const 32)))
          (global.get $meanEnd))))
    (local.set $total (f64x2.div (local.get $total) (local.get $weights)))
    (if (i32.eq (global.get $strategy) (i32.const 2))
      (then (local.set $total (f64x2.add (local.get $total) (v128.const f64x2 0.5 0.5)))))
    (v128.and (f64x2.floor (local.get $total)) (f64x2.ne (local.get $weights) (local.get $zero))))

  ;; The share of a resource that is in use, at most 1; $withPod is all ones or all zeros.
  (func $share (param $resource i32) (param $at i32) (param $withPod v128) (result v128)
    (f64x2.pmin (v128.const f64x2 1 1)
      (f64x2.div
        (f64x2.add
          (v128.load (i32.add (i32.load offset=4 (local.get $resource)) (local.get $at)))
          (v128.and (local.get $withPod) (v128.load64_splat offset=8 (local.get $resource))))
        (v128.load (i32.add (i32.load (local.get $resource)) (local.get $at))))))

  ;; All ones for a node that has a resource.
  (func $has (param $resource i32) (param $at i32) (result v128)
    (f64x2.ne (v128.const f64x2 0 0)
      (v128.load (i32.add (i32.load (local.get $resource)) (local.get $at)))))

  ;; 100 less the standard deviation of the shares in use, in percent.
  (func $evenness (param $at i32) (param $withPod v128) (result v128)
    (local $resource i32) (local $has v128) (local $share v128) (local $count v128)
    (local $mean v128) (local $deviation v128) (local $squares v128)
    (local.set $resource (i32.const 512))
    (loop $next
      (local.set $has (call $has (local.get $resource) (local.get $at)))
      (local.set $share (call $share (local.get $resource) (local.get $at) (local.get $withPod)))
      (local.set $count
        (f64x2.add (local.get $count) (v128.and (local.get $has) (v128.const f64x2 1 1))))
      (local.set $mean (f64x2.add (local.get $mean) (v128.and (local.get $has) (local.get $share))))
      (local.set $deviation
        (v128.bitselect (f64x2.sub (local.get $share) (local.get $deviation))
          (local.get $deviation) (local.get $has)))
      (br_if $next
        (i32.lt_u (local.tee $resource (i32.add (local.get $resource) (i32.const 32)))
          (global.get $balanceEnd))))
    ;; Of two shares it is half their difference, and of fewer 0.
    (local.set $deviation
      (v128.and (f64x2.eq (local.get $count) (v128.const f64x2 2 2))
        (f64x2.abs (f64x2.mul (local.get $deviation) (v128.const f64x2 0.5 0.5)))))
    (if (v128.any_true (f64x2.gt (local.get $count) (v128.const f64x2 2 2)))
      (then
        (local.set $mean (f64x2.div (local.get $mean) (local.get $count)))
        (local.set $resource (i32.const 512))
        (loop $next
          (local.set $share
            (v128.and (call $has (local.get $resource) (local.get $at))
              (f64x2.sub (call $share (local.get $resource) (local.get $at) (local.get $withPod))
                (local.get $mean))))
          (local.set $squares
            (f64x2.add (local.get $squares) (f64x2.mul (local.get $share) (local.get $share))))
          (br_if $next
            (i32.lt_u (local.tee $resource (i32.add (local.get $resource) (i32.const 32)))
              (global.get $balanceEnd))))
        (local.set $deviation
          (v128.bitselect (f64x2.sqrt (f64x2.div (local.get $squares) (local.get $count)))
            (local.get $deviation) (f64x2.gt (local.get $count) (v128.const f64x2 2 2))))))
    (f64x2.trunc
      (f64x2.mul (v128.const f64x2 100 100)
        (f64x2.sub (v128.const f64x2 1 1) (local.get $deviation)))))

  ;; NodeResourcesBalancedAllocation, less 50.
  (func $balance (param $at i32) (result v128)
    (f64x2.floor
      (f64x2.mul (v128.const f64x2 0.5 0.5)
        (f64x2.add (v128.const f64x2 50 50)
          (f64x2.sub
            (call $evenness (local.get $at) (v128.const i64x2 -1 -1))
            (call $evenness (local.get $at) (v128.const i64x2 0 0)))))))

  ;; Out: the weighted sums of both scores, in the first two lanes of 16 bits.
  (func $exactly (param $at i32) (result v128)
    (local $sum v128)
    (if (global.get $meanWeight)
      (then
        (local.set $sum
          (f64x2.mul (call $mean (local.get $at))
            (f64x2.splat (f64.convert_i32_s (global.get $meanWeight)))))))
    (if (global.get $balanceWeight)
      (then
        (local.set $sum
          (f64x2.add (local.get $sum)
            (f64x2.mul (call $balance (local.get $at))
              (f64x2.splat (f64.convert_i32_s (global.get $balanceWeight))))))))
    ;; Added to a small whole number, 1.5 * 2^52 leaves it in the low bits.
    (i8x16.swizzle (f64x2.add (local.get $sum) (v128.const f64x2 0x1.8p52 0x1.8p52))
      (v128.const i8x16 0 1 8 9 0 0 0 0 0 0 0 0 0 0 0 0)))

  ;; ---- The best rows

  ;; Of the first two resources of a score: their amounts on a row. $field is 0 for the allocatable
  ;; ones, and 4 for the requested ones.
  (func $both (param $resource i32) (param $field i32) (param $at i32) (result v128)
    (local.set $resource (i32.add (local.get $resource) (local.get $field)))
    (v128.load64_lane 1 (i32.add (i32.load offset=32 (local.get $resource)) (local.get $at))
      (v128.load64_zero (i32.add (i32.load (local.get $resource)) (local.get $at)))))

  ;; The same with the pod, but at most what is offered.
  (func $bothUsed (param $resource i32) (param $at i32) (param $offered v128) (result v128)
    (f64x2.pmin (local.get $offered)
      (f64x2.add (call $both (local.get $resource) (i32.const 4) (local.get $at))
        (v128.load64_lane offset=40 1 (local.get $resource)
          (v128.load64_zero offset=8 (local.get $resource))))))

  ;; As $exactly, for one row that has estimates: its cpu and memory are the two lanes.
  (func $exactlyOne (param $row i32) (param $hasTable i32) (result i32)
    (local $at i32) (local $sum i32) (local $cpu i32) (local $memory i32)
    (local $offered v128) (local $part v128)
    (local.set $at (i32.shl (local.get $row) (i32.const 3)))
    (if (global.get $meanWeight)
      (then
        (local.set $offered (call $both (i32.const 256) (i32.const 0) (local.get $at)))
        (local.set $part (call $bothUsed (i32.const 256) (local.get $at) (local.get $offered)))
        (if (i32.eqz (global.get $strategy))
          (then (local.set $part (f64x2.sub (local.get $offered) (local.get $part)))))
        (local.set $part
          (f64x2.add (v128.const f64x2 0x1.8p52 0x1.8p52)
            (f64x2.floor
              (f64x2.div (f64x2.mul (local.get $part) (v128.const f64x2 100 100))
                (local.get $offered)))))
        (local.set $cpu (i32x4.extract_lane 0 (local.get $part)))
        (local.set $memory (i32x4.extract_lane 2 (local.get $part)))
        (local.set $sum
          (i32.mul (global.get $meanWeight)
            (if (result i32) (local.get $hasTable)
              (then
                (i32.load8_u offset=1024
                  (i32.add (i32.shl (local.get $cpu) (i32.const 7)) (local.get $memory))))
              (else (i32.shr_u (i32.add (local.get $cpu) (local.get $memory)) (i32.const 1))))))))
    (if (i32.eqz (global.get $balanceWeight)) (then (return (local.get $sum))))
    (local.set $offered (call $both (i32.const 512) (i32.const 0) (local.get $at)))
    (local.set $part
      (f64x2.div (call $bothUsed (i32.const 512) (local.get $at) (local.get $offered))
        (local.get $offered)))
    (i32.add (local.get $sum)
      (i32.mul (global.get $balanceWeight)
        (i32.shr_u
          (i32.add
            (i32.sub
              (i32.shr_u
                (i32.load16_u offset=80
                  (i32.add (i32.mul (i32.shr_u (local.get $row) (i32.const 3)) (i32.const 96))
                    (i32.add (global.get $shares)
                      (i32.shl (i32.and (local.get $row) (i32.const 7)) (i32.const 1)))))
                (i32.const 9))
              (i32.const 100))
            (i32.trunc_f64_s
              (f64.mul (f64.const 100)
                (f64.sub (f64.const 1)
                  (f64.abs
                    (f64.mul (f64.const 0.5)
                      (f64.sub (f64x2.extract_lane 0 (local.get $part))
                        (f64x2.extract_lane 1 (local.get $part)))))))))
          (i32.const 1)))))

  ;; Compares the exact totals of some rows of a block with the best one so far, and corrects the
  ;; block's ties. Out: the new best total.
  (func $settle (param $step i32) (param $rows i64) (param $best i32)
    (param $isEstimated i32) (param $hasTable i32) (result i32)
    (local $lane i32) (local $row i32) (local $pair i32) (local $total i32) (local $ofPair i32)
    (local $equals i64)
    (local.set $pair (i32.const -1))
    (local.set $equals (i64.load (i32.add (global.get $ties) (local.get $step))))
    (loop $next
      (local.set $lane (i32.wrap_i64 (i64.ctz (local.get $rows))))
      (local.set $total (i32.load16_s offset=768 (i32.shl (local.get $lane) (i32.const 1))))
      (if
        (i32.and (i32.ge_s (local.get $total) (local.get $best))
          (i32.load16_s offset=896 (i32.shl (local.get $lane) (i32.const 1))))
        (then
          (local.set $row (i32.add (i32.shl (local.get $step) (i32.const 3)) (local.get $lane)))
          (local.set $total
            (i32.add
              (i32.load16_s
                (i32.add (global.get $offsets) (i32.shl (local.get $row) (i32.const 1))))
              (if (result i32) (local.get $isEstimated)
                (then (call $exactlyOne (local.get $row) (local.get $hasTable)))
                (else
                  (if (i32.ne (local.get $pair) (i32.and (local.get $row) (i32.const -2)))
                    (then
                      (local.set $pair (i32.and (local.get $row) (i32.const -2)))
                      (local.set $ofPair
                        (i32x4.extract_lane 0
                          (call $exactly (i32.shl (local.get $pair) (i32.const 3)))))))
                  (i32.extend16_s
                    (i32.shr_u (local.get $ofPair) (i32.shl (local.get $row) (i32.const 4))))))))))
      (if (i32.gt_s (local.get $total) (local.get $best))
        (then
          (local.set $best (local.get $total))
          (local.set $equals (i64.const 0))
          (i32.store (i32.const 16) (local.get $step))))
      (local.set $equals
        (i64.or (local.get $equals)
          (i64.shl (i64.extend_i32_u (i32.eq (local.get $total) (local.get $best)))
            (i64.extend_i32_u (local.get $lane)))))
      (br_if $next
        (i64.ne (i64.const 0)
          (local.tee $rows (i64.and (local.get $rows) (i64.sub (local.get $rows) (i64.const 1)))))))
    (i64.store (i32.add (global.get $ties) (local.get $step)) (local.get $equals))
    (local.get $best))

  ;; The means of eight rows from the table, by their percentages of cpu and memory.
  (func $lookUp (param $cpu v128) (param $memory v128) (result v128)
    (local $at v128)
    (local.set $at (i16x8.add (i16x8.shl (local.get $cpu) (i32.const 7)) (local.get $memory)))
    (v128.load8_lane offset=1024 0 (i16x8.extract_lane_u 0 (local.get $at))
    (v128.load8_lane offset=1024 2 (i16x8.extract_lane_u 1 (local.get $at))
    (v128.load8_lane offset=1024 4 (i16x8.extract_lane_u 2 (local.get $at))
    (v128.load8_lane offset=1024 6 (i16x8.extract_lane_u 3 (local.get $at))
    (v128.load8_lane offset=1024 8 (i16x8.extract_lane_u 4 (local.get $at))
    (v128.load8_lane offset=1024 10 (i16x8.extract_lane_u 5 (local.get $at))
    (v128.load8_lane offset=1024 12 (i16x8.extract_lane_u 6 (local.get $at))
    (v128.load8_lane offset=1024 14 (i16x8.extract_lane_u 7 (local.get $at))
      (v128.const i64x2 0 0))))))))))

  ;; Gives a block without estimates its bounds: the highest scores, and all in doubt.
  (func $boundRoughly (param $offsetsAt i32)
    (local $put i32)
    (loop $eight
      (v128.store offset=768 (local.get $put)
        (i16x8.add (v128.load (i32.add (local.get $offsetsAt) (local.get $put)))
          (i16x8.splat
            (i32.mul (i32.const 100)
              (i32.add (global.get $meanWeight) (global.get $balanceWeight))))))
      (v128.store offset=896 (local.get $put) (v128.const i64x2 -1 -1))
      (br_if $eight
        (i32.ne (local.tee $put (i32.add (local.get $put) (i32.const 16))) (i32.const 128)))))

  ;; Writes the mask of the open rows with the best total. Each row gets an upper bound, which is
  ;; its total unless it is in doubt. Only rows that can change the best total so far, or may or may
  ;; not equal it, are computed exactly.
  ;; The four requests are shares of the smallest node, divided by $scale. $scale is 0 if the scores
  ;; have no estimate; `estimates.ts` derives the errors. $stride is the bytes of offsets by step:
  ;; 16, or 0 if all are 0.
  (func (export "best") (param $steps i32) (param $stride i32) (param $scale i32)
    (param $hasTable i32)
    (param $cpuScored i32) (param $memoryScored i32) (param $cpuAdded i32) (param $memoryAdded i32)
    (local $step i32) (local $at i32) (local $offsetsAt i32) (local $put i32)
    (local $equals i64) (local $unsettled i64)
    (local $isEstimated i32) (local $isUsed i32) (local $best i32) (local $block i64)
    (local $cpuScores v128) (local $memoryScores v128) (local $cpuAdds v128)
    (local $memoryAdds v128)
    (local $scales v128) (local $error v128) (local $meanWeights v128) (local $balanceWeights v128)
    (local $margin v128) (local $balance v128) (local $cpuLow v128) (local $memoryLow v128)
    (local $cpu v128) (local $memory v128) (local $even v128) (local $doubt v128)
    (local $total v128) (local $bar v128) (local $percents v128) (local $hasBalance i32)
    (local $addsLess i32) (local $isAlike i32)
    (local $cpuPart v128) (local $memoryPart v128) (local $skew v128)
    (local.set $cpuScores (i16x8.splat (local.get $cpuScored)))
    (local.set $memoryScores (i16x8.splat (local.get $memoryScored)))
    (local.set $cpuAdds (i16x8.splat (local.get $cpuAdded)))
    (local.set $memoryAdds (i16x8.splat (local.get $memoryAdded)))
    (local.set $scales (i16x8.splat (local.get $scale)))
    (local.set $error (i16x8.shl (local.get $scales) (i32.const 1)))
    (local.set $margin (i16x8.shl (local.get $scales) (i32.const 2)))
    (local.set $meanWeights (i16x8.splat (global.get $meanWeight)))
    (local.set $balanceWeights (i16x8.splat (global.get $balanceWeight)))
    (local.set $isUsed (global.get $strategy))
    (local.set $hasBalance (global.get $balanceWeight))
    (local.set $addsLess
      (i32.or (i32.ne (local.get $cpuScored) (local.get $cpuAdded))
        (i32.ne (local.get $memoryScored) (local.get $memoryAdded))))
    (local.set $percents (i16x8.splat (i32.const 0xff00)))
    (local.set $bar (i16x8.splat (local.tee $best (i32.const -32768))))
    (loop $blocks
      (local.set $block (i64.load (i32.add (global.get $open) (local.get $step))))
      (local.set $isEstimated
        (i32.and (i32.ne (local.get $scale) (i32.const 0))
          (i64.eqz
            (i64.and (local.get $block) (i64.load (i32.add (global.get $odd) (local.get $step)))))))
      (local.set $at (i32.add (global.get $shares) (i32.mul (local.get $step) (i32.const 96))))
      (local.set $offsetsAt
        (i32.add (global.get $offsets) (i32.mul (local.get $step) (local.get $stride))))
      (local.set $put (i32.const 0))
      (local.set $equals (i64.const 0))
      (local.set $unsettled (local.get $block))
      (block $bounded
        (br_if $bounded (i64.eqz (local.get $block)))
        (if (i32.eqz (local.get $isEstimated))
          (then
            (call $boundRoughly (local.get $offsetsAt))
            (br $bounded)))
        (local.set $isAlike
          (i32.sub (i32.const 0)
            (i64.eqz (i64.load (i32.add (global.get $unlike) (local.get $step))))))
        (loop $eight
          ;; What the pod adds to the shares; the same for all steps if their nodes are alike.
          (if (i32.eqz (i32.and (local.get $put) (local.get $isAlike)))
            (then
              (local.set $cpuPart
                (i16x8.mul (local.get $scales)
                  (i16x8.q15mulr_sat_s (v128.load (local.get $at)) (local.get $cpuScores))))
              (local.set $memoryPart
                (i16x8.mul (local.get $scales)
                  (i16x8.q15mulr_sat_s (v128.load offset=16 (local.get $at))
                    (local.get $memoryScores))))
              (local.set $skew (i16x8.sub (local.get $cpuPart) (local.get $memoryPart)))
              (if (local.get $addsLess)
                (then
                  (local.set $skew
                    (i16x8.mul (local.get $scales)
                      (i16x8.sub
                        (i16x8.q15mulr_sat_s (v128.load (local.get $at)) (local.get $cpuAdds))
                        (i16x8.q15mulr_sat_s (v128.load offset=16 (local.get $at))
                          (local.get $memoryAdds)))))))))
          ;; The free shares with the pod, or those in use, in 256ths of a percent.
          (local.set $cpu (v128.load offset=32 (local.get $at)))
          (local.set $memory (v128.load offset=48 (local.get $at)))
          (if (local.get $isUsed)
            (then
              (local.set $cpu
                (i16x8.sub (i16x8.splat (i32.const 25600))
                  (i16x8.sub_sat_u (local.get $cpu)
                    (i16x8.add_sat_u (local.get $cpuPart) (local.get $error)))))
              (local.set $memory
                (i16x8.sub (i16x8.splat (i32.const 25600))
                  (i16x8.sub_sat_u (local.get $memory)
                    (i16x8.add_sat_u (local.get $memoryPart) (local.get $error))))))
            (else
              (local.set $cpu
                (i16x8.sub_sat_u (i16x8.add (local.get $cpu) (local.get $error))
                  (local.get $cpuPart)))
              (local.set $memory
                (i16x8.sub_sat_u (i16x8.add (local.get $memory) (local.get $error))
                  (local.get $memoryPart)))))
          ;; A score is in doubt if it is lower for the lowest shares that the estimates allow.
          (local.set $cpuLow (i16x8.sub_sat_u (local.get $cpu) (local.get $margin)))
          (local.set $memoryLow (i16x8.sub_sat_u (local.get $memory) (local.get $margin)))
          (if (local.get $hasTable)
            (then
              (local.set $doubt
                (i16x8.ne (v128.const i64x2 0 0)
                  (v128.and (local.get $percents)
                    (v128.or (v128.xor (local.get $cpu) (local.get $cpuLow))
                      (v128.xor (local.get $memory) (local.get $memoryLow))))))
              ;; A curve can be higher at the lower percentage.
              (local.set $total
                (v128.bitselect (i16x8.splat (i32.const 100))
                  (call $lookUp (i16x8.shr_u (local.get $cpu) (i32.const 8))
                    (i16x8.shr_u (local.get $memory) (i32.const 8)))
                  (local.get $doubt))))
            (else
              (local.set $total
                (i16x8.shr_u
                  (i16x8.add (v128.and (local.get $cpu) (local.get $percents)) (local.get $memory))
                  (i32.const 9)))
              (local.set $doubt
                (i16x8.gt_s (local.get $total)
                  (i16x8.shr_u
                    (i16x8.add (v128.and (local.get $cpuLow) (local.get $percents))
                      (local.get $memoryLow))
                    (i32.const 9))))))
          (local.set $total
            (i16x8.add (i16x8.mul (local.get $total) (local.get $meanWeights))
              (v128.load (i32.add (local.get $offsetsAt) (local.get $put)))))
          (if (local.get $hasBalance)
            (then
              ;; The score in 1024ths: it falls with the difference of the shares in use.
              (local.set $even
                (i16x8.sub (v128.load offset=80 (local.get $at))
                  (i16x8.abs (i16x8.add (v128.load offset=64 (local.get $at)) (local.get $skew)))))
              (local.set $balance
                (i16x8.shr_u (i16x8.add (local.get $even) (local.get $margin)) (i32.const 10)))
              (local.set $doubt
                (v128.or (local.get $doubt)
                  (i16x8.gt_s (local.get $balance)
                    (i16x8.shr_u (i16x8.sub_sat_u (local.get $even) (local.get $margin))
                      (i32.const 10)))))
              (local.set $total
                (i16x8.add (local.get $total)
                  (i16x8.mul (local.get $balanceWeights) (local.get $balance))))))
          (v128.store offset=768 (local.get $put) (local.get $total))
          (v128.store offset=896 (local.get $put) (local.get $doubt))
          ;; Low byte: rows that equal the bar. High byte: rows above it, or in doubt at it.
          (i32.store16 (i32.shr_u (local.get $put) (i32.const 3))
            (i8x16.bitmask
              (i8x16.narrow_i16x8_s
                (i16x8.eq (local.get $total) (local.get $bar))
                (i16x8.gt_s (i16x8.sub (local.get $total) (local.get $doubt)) (local.get $bar)))))
          (local.set $at (i32.add (local.get $at) (i32.const 96)))
          (br_if $eight
            (i32.ne (local.tee $put (i32.add (local.get $put) (i32.const 16))) (i32.const 128))))
        (local.set $total
          (i8x16.swizzle (v128.load (i32.const 0))
            (v128.const i8x16 0 2 4 6 8 10 12 14 1 3 5 7 9 11 13 15)))
        (local.set $equals (i64.and (local.get $block) (i64x2.extract_lane 0 (local.get $total))))
        (local.set $unsettled
          (i64.and (local.get $block) (i64x2.extract_lane 1 (local.get $total)))))
      (i64.store (i32.add (global.get $ties) (local.get $step))
        (i64.and (local.get $equals) (i64.xor (local.get $unsettled) (i64.const -1))))
      (if (i64.ne (local.get $unsettled) (i64.const 0))
        (then
          (local.set $best
            (call $settle (local.get $step) (local.get $unsettled) (local.get $best)
              (local.get $isEstimated) (local.get $hasTable)))
          (local.set $bar (i16x8.splat (local.get $best)))))
      (br_if $blocks
        (i32.lt_u (local.tee $step (i32.add (local.get $step) (i32.const 8))) (local.get $steps))))
    ;; The steps before had a lower best total.
    (memory.fill (global.get $ties) (i32.const 0) (i32.load (i32.const 16)))))
