;; The inner loops of the LZ4 and Snappy decoders. They accept exactly the blocks that `decodeBlock` in lz4.ts (when strict) and
;; `decodeRaw` in snappy.ts accept, and return -1 for any other. After a change, run `node tools/build/assemble-wasm.ts`.
;;
;; Both decode the input [$at, $end) to the output from $start on, not beyond $limit, and return where the output ends.
;;
;; They are fast because they copy 16 bytes at a time, even if fewer are needed. So they may read and write up to 64 bytes beyond
;; $end and $limit, and the surplus may be stale bytes of an earlier batch. Invariant: every byte in [$start, $to) comes from the
;; input. It holds because the next element overwrites the surplus, and a match may only begin in [$start, $to).
;;
;; No sum overflows: the memory is smaller than 16 MiB, and an input byte adds at most 255 to a length.
(module
  (import "env" "memory" (memory 1))

  ;; Copies [$from, …) to [$to, $stop). The source is either in the input, or at least 16 bytes before $to.
  (func $copy (param $from i32) (param $to i32) (param $stop i32)
    (loop $more
      (v128.store (local.get $to) (v128.load (local.get $from)))
      (v128.store offset=16 (local.get $to) (v128.load offset=16 (local.get $from)))
      (local.set $from (i32.add (local.get $from) (i32.const 32)))
      (local.set $to (i32.add (local.get $to) (i32.const 32)))
      (br_if $more (i32.lt_u (local.get $to) (local.get $stop)))))

  ;; Fills [$to, $stop) with a match that begins $distance bytes earlier, and may overlap its own output.
  (func $copyMatch (param $distance i32) (param $to i32) (param $stop i32)
    (local $from i32)
    (local.set $from (i32.sub (local.get $to) (local.get $distance)))
    ;; Double a short pattern until it has 16 bytes. Each round yields $distance correct bytes.
    (if (i32.lt_u (local.get $distance) (i32.const 16))
      (then
        (loop $double
          (v128.store (local.get $to) (v128.load (local.get $from)))
          (local.set $to (i32.add (local.get $to) (local.get $distance)))
          (local.set $distance (i32.shl (local.get $distance) (i32.const 1)))
          (br_if $double (i32.lt_u (local.get $distance) (i32.const 16))))))
    (call $copy (local.get $from) (local.get $to) (local.get $stop)))

  (func (export "lz4") (param $at i32) (param $end i32) (param $start i32) (param $limit i32) (result i32)
    (local $to i32) (local $stop i32) (local $token i32) (local $length i32) (local $byte i32) (local $distance i32)
    ;; Where the last match's output begins. It is 0 before the first match, because the output never begins there.
    (local $matchAt i32)
    (local.set $to (local.get $start))
    (block $reject
      (loop $sequence
        (br_if $reject (i32.ge_u (local.get $at) (local.get $end)))
        (local.set $token (i32.load8_u (local.get $at)))
        (local.set $at (i32.add (local.get $at) (i32.const 1)))

        ;; The literals. Up to 14 are copied before the bounds are checked, which stays within the 64 spare bytes.
        (local.set $length (i32.shr_u (local.get $token) (i32.const 4)))
        (if (i32.ne (local.get $length) (i32.const 15))
          (then (v128.store (local.get $to) (v128.load (local.get $at))))
          (else
            (loop $lengthByte
              (br_if $reject (i32.ge_u (local.get $at) (local.get $end)))
              (local.set $byte (i32.load8_u (local.get $at)))
              (local.set $at (i32.add (local.get $at) (i32.const 1)))
              (local.set $length (i32.add (local.get $length) (local.get $byte)))
              (br_if $lengthByte (i32.eq (local.get $byte) (i32.const 255))))
            (br_if $reject (i32.gt_u (local.get $length) (i32.sub (local.get $end) (local.get $at))))
            (br_if $reject (i32.gt_u (local.get $length) (i32.sub (local.get $limit) (local.get $to))))
            (call $copy (local.get $at) (local.get $to) (i32.add (local.get $to) (local.get $length)))))
        (local.set $at (i32.add (local.get $at) (local.get $length)))
        (local.set $to (i32.add (local.get $to) (local.get $length)))
        (if (i32.ge_u (local.get $at) (local.get $end))
          (then
            (br_if $reject (i32.gt_u (local.get $at) (local.get $end)))
            (br_if $reject (i32.gt_u (local.get $to) (local.get $limit)))
            ;; A block with a match ends with at least 5 literals, and at least 12 bytes after the start of its last match.
            (if (local.get $matchAt)
              (then
                (br_if $reject (i32.lt_u (local.get $length) (i32.const 5)))
                (br_if $reject (i32.lt_u (i32.sub (local.get $to) (local.get $matchAt)) (i32.const 12)))))
            (return (local.get $to))))

        ;; The match. If its offset is cut off, $at passes $end, and the next check of $at rejects the block.
        (local.set $distance (i32.load16_u (local.get $at)))
        (local.set $at (i32.add (local.get $at) (i32.const 2)))
        ;; A distance of 0 wraps around, so one comparison checks both bounds.
        (br_if $reject
          (i32.ge_u (i32.sub (local.get $distance) (i32.const 1)) (i32.sub (local.get $to) (local.get $start))))
        (local.set $length (i32.add (i32.and (local.get $token) (i32.const 15)) (i32.const 4)))
        (if (i32.eq (local.get $length) (i32.const 19))
          (then
            (loop $lengthByte
              (br_if $reject (i32.ge_u (local.get $at) (local.get $end)))
              (local.set $byte (i32.load8_u (local.get $at)))
              (local.set $at (i32.add (local.get $at) (i32.const 1)))
              (local.set $length (i32.add (local.get $length) (local.get $byte)))
              (br_if $lengthByte (i32.eq (local.get $byte) (i32.const 255))))))
        (local.set $stop (i32.add (local.get $to) (local.get $length)))
        (br_if $reject (i32.gt_u (local.get $stop) (local.get $limit)))
        (call $copyMatch (local.get $distance) (local.get $to) (local.get $stop))
        (local.set $matchAt (local.get $to))
        (local.set $to (local.get $stop))
        (br $sequence)))
    (i32.const -1))

  ;; The input is the elements of a raw block, after its length. They must fill the output up to $limit exactly.
  (func (export "snappy") (param $at i32) (param $end i32) (param $start i32) (param $limit i32) (result i32)
    (local $to i32) (local $stop i32) (local $tag i32) (local $length i32) (local $distance i32)
    (local.set $to (local.get $start))
    (block $reject
      (loop $element
        ;; If an element's operand is cut off, $at has passed $end.
        (if (i32.ge_u (local.get $at) (local.get $end))
          (then
            (br_if $reject (i32.ne (local.get $at) (local.get $end)))
            (br_if $reject (i32.ne (local.get $to) (local.get $limit)))
            (return (local.get $to))))
        (local.set $tag (i32.load8_u (local.get $at)))
        (local.set $at (i32.add (local.get $at) (i32.const 1)))
        ;; Until it is checked, $length is one less than the element's length, as in the format.
        (local.set $length (i32.shr_u (local.get $tag) (i32.const 2)))

        ;; A literal. From 60 on, the tag says that the length follows in 1 to 4 bytes.
        (if (i32.eqz (i32.and (local.get $tag) (i32.const 3)))
          (then
            (if (i32.ge_u (local.get $length) (i32.const 60))
              (then
                (local.set $stop (i32.add (local.get $at) (i32.sub (local.get $length) (i32.const 59))))
                (br_if $reject (i32.gt_u (local.get $stop) (local.get $end)))
                (local.set $length
                  (i32.and
                    (i32.load (local.get $at))
                    (i32.shr_u (i32.const -1) (i32.shl (i32.sub (i32.const 63) (local.get $length)) (i32.const 3)))))
                (local.set $at (local.get $stop))))
            (br_if $reject (i32.ge_u (local.get $length) (i32.sub (local.get $end) (local.get $at))))
            (br_if $reject (i32.ge_u (local.get $length) (i32.sub (local.get $limit) (local.get $to))))
            (local.set $length (i32.add (local.get $length) (i32.const 1)))
            (local.set $stop (i32.add (local.get $to) (local.get $length)))
            (call $copy (local.get $at) (local.get $to) (local.get $stop))
            (local.set $at (i32.add (local.get $at) (local.get $length)))
            (local.set $to (local.get $stop))
            (br $element)))

        ;; A match, whose distance follows in 1, 2 or 4 bytes.
        (if (i32.eqz (i32.and (local.get $tag) (i32.const 2)))
          (then
            (local.set $length (i32.add (i32.and (local.get $length) (i32.const 7)) (i32.const 3)))
            (local.set $distance
              (i32.or (i32.load8_u (local.get $at)) (i32.shl (i32.shr_u (local.get $tag) (i32.const 5)) (i32.const 8))))
            (local.set $at (i32.add (local.get $at) (i32.const 1))))
          (else
            (if (i32.eqz (i32.and (local.get $tag) (i32.const 1)))
              (then
                (local.set $distance (i32.load16_u (local.get $at)))
                (local.set $at (i32.add (local.get $at) (i32.const 2))))
              (else
                (local.set $distance (i32.load (local.get $at)))
                (local.set $at (i32.add (local.get $at) (i32.const 4)))))))
        (br_if $reject
          (i32.ge_u (i32.sub (local.get $distance) (i32.const 1)) (i32.sub (local.get $to) (local.get $start))))
        (local.set $stop (i32.add (i32.add (local.get $to) (local.get $length)) (i32.const 1)))
        (br_if $reject (i32.gt_u (local.get $stop) (local.get $limit)))
        (call $copyMatch (local.get $distance) (local.get $to) (local.get $stop))
        (local.set $to (local.get $stop))
        (br $element)))
    (i32.const -1)))
