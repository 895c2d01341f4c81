#include "server/admin/metrics/lowest.h"

static void replace_root(struct lowest *lowest, uint64_t number)
{
    uint64_t *heap = lowest->numbers;
    int32_t at = 0;
    for (int32_t child; (child = 2 * at + 1) < lowest->count; at = child) {
        child += child + 1 < lowest->count && heap[child] < heap[child + 1];
        if (heap[child] <= number) {
            break;
        }
        heap[at] = heap[child];
    }
    heap[at] = number;
}

void lowest_offer(struct lowest *lowest, uint64_t number)
{
    uint64_t *heap = lowest->numbers;
    if (lowest->count < lowest->cap) {
        int32_t at = lowest->count++;
        for (; at > 0 && heap[(at - 1) / 2] < number; at = (at - 1) / 2) {
            heap[at] = heap[(at - 1) / 2];
        }
        heap[at] = number;
    } else if (lowest->cap > 0 && number < heap[0]) {
        replace_root(lowest, number);
    }
}

void lowest_pop(struct lowest *lowest)
{
    uint64_t highest = lowest->numbers[0];
    lowest->count--;
    replace_root(lowest, lowest->numbers[lowest->count]);
    lowest->numbers[lowest->count] = highest;
}
