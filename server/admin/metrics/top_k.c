#include "server/admin/metrics/top_k.h"

static void replace_root(struct top_k *top_k, uint64_t number)
{
    uint64_t *heap = top_k->numbers;
    int32_t at = 0;
    for (int32_t child; (child = 2 * at + 1) < top_k->count; at = child) {
        if (child + 1 < top_k->count && heap[child] < heap[child + 1]) {
            child++;
        }
        if (heap[child] <= number) {
            break;
        }
        heap[at] = heap[child];
    }
    heap[at] = number;
}

void top_k_offer(struct top_k *top_k, uint64_t number)
{
    uint64_t *heap = top_k->numbers;
    if (top_k->count < top_k->cap) {
        int32_t at = top_k->count++;
        for (; at > 0 && heap[(at - 1) / 2] < number; at = (at - 1) / 2) {
            heap[at] = heap[(at - 1) / 2];
        }
        heap[at] = number;
    } else if (top_k->cap > 0 && number < heap[0]) {
        replace_root(top_k, number);
    }
}

void top_k_pop(struct top_k *top_k)
{
    uint64_t highest = top_k->numbers[0];
    top_k->count--;
    replace_root(top_k, top_k->numbers[top_k->count]);
    top_k->numbers[top_k->count] = highest;
}
