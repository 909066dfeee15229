;; Polynomial division by y^209 + y^144 + y^54 + y^39 + y^14 + 1, where y is a shift by one byte:
;; each byte of the quotient is the input's XOR five earlier ones. The nearest is 65 bytes back, so
;; sixteen are computed together.
(module
  (memory (export "memory") 1)
  ;; Replaces the bytes from $at to $end, rounded up to a vector, by their quotient.
  ;; $window has the 209 bytes of the quotient that precede them.
  (func (export "fold") (param $window i32) (param $at i32) (param $end i32)
    (loop $next
      (local.get $at)
      (v128.xor (v128.load (local.get $at)) (v128.load (local.get $window)))
      (v128.xor (v128.load offset=14 (local.get $window)))
      (v128.xor (v128.load offset=39 (local.get $window)))
      (v128.xor (v128.load offset=54 (local.get $window)))
      (v128.xor (v128.load offset=144 (local.get $window)))
      v128.store
      (local.set $window (i32.add (local.get $window) (i32.const 16)))
      (local.set $at (i32.add (local.get $at) (i32.const 16)))
      (br_if $next (i32.lt_u (local.get $at) (local.get $end))))))
